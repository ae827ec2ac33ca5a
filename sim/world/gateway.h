/*
 * gateway.h - the host of an S3 gateway. It plays the HTTP server, and the connections of its clients.
 *
 * HTTP does not cross the simulated network: a partition separates a gateway from the cluster, not from its clients.
 */
#ifndef DFS_SIM_WORLD_GATEWAY_H
#define DFS_SIM_WORLD_GATEWAY_H

#include "core/conf/text.h"
#include "sim/world/cluster.h"

/* All gateways use one account. */
#define SIM_GATEWAY_USER "s3-gateway"
#define SIM_GATEWAY_PASSWORD "password-s3-gateway"
#define SIM_GATEWAY_ROOT "s3"
#define SIM_GATEWAY_UPLOADS ".s3/"

enum sim_access_key {
    SIM_KEY_OWNER,  /* may do everything */
    SIM_KEY_SPARE,  /* of the same account; the one that a scenario may remove */
    SIM_KEY_WRITER, /* writes below shared/f0, and reads the rest of that bucket */
    SIM_KEY_READER, /* reads all buckets */
    SIM_KEY_COUNT
};
extern const struct dfs_auth_user sim_access_keys[SIM_KEY_COUNT];

/* How a client sends or receives a body. */
struct sim_pace {
    size_t piece_bytes;       /* at a time; 0: all that is possible */
    dfs_duration_ns pause_ns; /* after each piece */
    /* After `trouble_at` bytes the client is silent for `stall_ns`, or disconnects. */
    size_t trouble_at;
    dfs_duration_ns stall_ns;
    bool disconnects;
};

/* A request and its response. It stays where it is until the world is freed. */
struct sim_exchange {
    struct dfs_s3_head head;
    const uint8_t *body;
    size_t body_bytes;
    struct sim_pace sending;
    struct sim_pace reading;
    void (*ended)(struct sim_exchange *exchange); /* called once; the response is valid only during the call */

    uint16_t status;             /* 0: no response has arrived */
    uint64_t length;             /* as in struct dfs_s3_view */
    struct dfs_conf_text fields; /* "\nname:value" for each, with the name in lowercase */
    uint8_t *bytes;              /* of the response body, and a terminator; NULL: none */
    size_t count;
    bool is_complete;
    bool is_broken;            /* the gateway has closed the connection */
    dfs_duration_ns waited_ns; /* the longest time for which the gateway has waited for the client without giving up */

    struct { /* the host's */
        struct sim_gateway *gateway;
        uint64_t id;
        struct dfs_list link;
        struct dfs_list of_due;
        dfs_time_ns resumes_at;
        dfs_time_ns awaited_since; /* 0: the gateway does not wait for the client */
        uint16_t awaited_status;   /* of the response then */
        size_t sent;
        bool has_begun;
        bool has_sent_all;
    } own;
};

extern const struct sim_machine_ops sim_gateway_ops; /* their argument is the node */
extern const struct sim_local_ops sim_gateway_local;

struct sim_gateway *sim_gateway_new(struct sim_node *node); /* free it with dfs_free */

/* NULL: the host is down. */
const struct dfs_s3 *sim_gateway_machine(const struct sim_node *node);

/* Begins an exchange. The host must be up. */
void sim_gateway_send(struct sim_node *node, struct sim_exchange *exchange);

/* Ends the exchanges of a host that went down. */
void sim_gateway_down(struct sim_node *node);

/* The oldest exchange that has not ended, or NULL. */
const struct sim_exchange *sim_gateway_oldest(const struct sim_node *node);

/* The most exchanges that the host's clients have had open at once. */
uint64_t sim_gateway_most_open(const struct sim_node *node);

#endif
