/* Mounts, clients and older gateways try to change the bucket `vault`. They succeed only until it is versioned. */
#include "sim/s3/vault.h"

#include "sim/history/history.h"
#include "sim/workload/kernel.h"
#include "sim/workload/workload.h"

#include <stdio.h>
#include <string.h>

#define OUTSIDE VAULT_PATH "-links"
#define PAUSE_NS (2 * DFS_SECONDS)

/*
 * The letters are calls. On a key or an old version: o opens it for writing, l gives it a hard link outside, m moves
 * it there, u unlinks it, and y changes its time. The capitals do the same to that link. Then w writes, p pauses and c
 * closes. d makes the outside directory, and B moves the bucket.
 */
static const char *const scripts[] = {"owc", "owpwc", "dl", "dlOwc", "dlOwpwc", "Owc", "Owc",
                                      "dlY", "U",     "dm", "u",     "y",       "B"};

struct program {
    struct sim_call call;
    struct sim_vault *vault;
    struct sim_s3_dice dice;
    uint32_t mount;
    const char *rest; /* of its script */
    const char *path;
    const char *link;
    bool is_open;
};

static void next(struct program *program);

static void on_done(struct sim_call *done, enum dfs_status status)
{
    struct program *program = done->arg;

    if (done->kind == SIM_CALL_OPEN || done->kind == SIM_CALL_CLOSE)
        program->is_open = done->kind == SIM_CALL_OPEN && status == DFS_OK;
    if (status != DFS_OK && status != DFS_EXISTS)
        program->rest = program->is_open ? "c" : "";
    next(program);
}

static void call(struct program *program, enum sim_call_kind kind, const char *path)
{
    static const char bytes[] = "written through a mount";
    struct sim_call *wanted = &program->call;

    wanted->kind = kind;
    wanted->how = kind == SIM_CALL_OPEN ? SIM_OPEN_WRITES | (path == program->path ? SIM_OPEN_CREATES : 0) : 0;
    wanted->bytes = (const uint8_t *)bytes;
    wanted->count = strlen(bytes);
    wanted->modified_ns = (int64_t)DFS_SECONDS;
    (void)snprintf(wanted->path, sizeof wanted->path, "%s", path);
    (void)snprintf(wanted->to_path, sizeof wanted->to_path, "%s", program->link);
    sim_kernel_call(sim_workload_kernels(program->vault->s3->run->workload)[program->mount], wanted);
}

static void next(struct program *program)
{
    static const struct {
        char letter;
        enum sim_call_kind kind;
    } calls[] = {{'o', SIM_CALL_OPEN},   {'l', SIM_CALL_LINK},  {'m', SIM_CALL_RENAME}, {'u', SIM_CALL_UNLINK},
                 {'y', SIM_CALL_UTIME},  {'w', SIM_CALL_WRITE}, {'c', SIM_CALL_CLOSE},  {'d', SIM_CALL_MKDIR},
                 {'B', SIM_CALL_RENAME}, {'O', SIM_CALL_OPEN},  {'U', SIM_CALL_UNLINK}, {'Y', SIM_CALL_UTIME}};

    if (*program->rest == 'p') {
        program->call.pause_ns = 1 + sim_s3_roll(&program->dice, PAUSE_NS);
        program->rest++;
    }
    const char letter = *program->rest++;

    for (size_t i = 0; i < sizeof calls / sizeof calls[0]; i++) {
        if (calls[i].letter != letter)
            continue;
        call(program, calls[i].kind,
             letter == 'd'   ? OUTSIDE
             : letter == 'B' ? VAULT_PATH
             : letter < 'a'  ? program->link
                             : program->path);
        return;
    }
    program->vault->s3->running[program->mount]--;
}

/* Any file of the bucket, or else a key. */
static const char *draw_path(struct sim_vault *vault)
{
    const struct sim_tree *tree = sim_history_tree(vault->s3->run->history);
    const struct sim_tree_node *top = sim_tree_find(tree, dfs_text_of(VAULT_PATH), DFS_KIND_FOLDER);
    const struct sim_tree_node *chosen = NULL;
    char text[SIM_TREE_PATH_BYTES];
    uint64_t count = 1;

    for (const struct sim_tree_node *node = top; node != NULL; node = sim_tree_next(top, node)) {
        if (sim_tree_is_regular(node) && sim_s3_roll(&vault->dice, ++count) == 0)
            chosen = node;
    }
    return chosen != NULL ? sim_s3_print(&vault->s3->arena, "%s", sim_tree_path(chosen, text).at)
                          : sim_s3_path(vault->s3, "vault", sim_vault_draw_key(&vault->dice));
}

static const char *draw_link(struct sim_vault *vault)
{
    return sim_s3_print(&vault->s3->arena, OUTSIDE "/%u", (unsigned)sim_s3_roll(&vault->dice, 2));
}

void sim_vault_link(struct sim_vault *vault)
{
    struct dfs_m_link link = {.path = dfs_text_of(draw_path(vault))};

    link.to_path = dfs_text_of(draw_link(vault));
    (void)sim_client_command(vault->s3->run->cluster, 0, DFS_CLIENT_LINK, &link, sizeof link);
}

/* The requests of a gateway of 0.5 lack knows_versions. A plain client replaces the content of all hard links. */
static void send_command(struct sim_vault *vault, const char *path)
{
    struct sim_cluster *cluster = vault->s3->run->cluster;
    const char *link = draw_link(vault);
    const uint64_t choice = sim_s3_roll(&vault->dice, 3);
    const struct dfs_m_unlink unlink = {
        .path = dfs_text_of(path), .kind = DFS_KIND_FILE, .is_object = 1, .bucket_bytes = sizeof VAULT_PATH - 1};
    const struct dfs_client_clone empty[] = {
        {.put = {.path = path, .from = path, .is_object = true, .required = VAULT_PATH "/"}},
        {.put = {.path = link, .from = link}}};

    if (choice == 2)
        (void)sim_client_command(cluster, 0, DFS_CLIENT_UNLINK, &unlink, sizeof unlink);
    else
        (void)sim_client_command(cluster, 0, DFS_CLIENT_CLONE, &empty[choice], sizeof *empty);
}

void sim_vault_intrude(struct sim_vault *vault)
{
    struct sim_s3 *s3 = vault->s3;
    const struct sim_cluster *cluster = s3->run->cluster;
    const char *path = draw_path(vault);

    if (cluster->options.mounts == 0 || sim_s3_chance(&vault->dice, 30)) {
        send_command(vault, path);
        return;
    }
    struct program *program = dfs_arena_take(&s3->arena, 1, sizeof *program);

    *program = (struct program){.call = {.done = on_done, .arg = program}, .vault = vault, .path = path};
    program->dice = sim_s3_dice_from(&vault->dice);
    program->mount = (uint32_t)sim_s3_roll(&program->dice, cluster->options.mounts);
    program->rest = scripts[sim_s3_roll(&program->dice, sizeof scripts / sizeof scripts[0])];
    program->link = draw_link(vault);
    if (!sim_host_is_up(cluster->clients[program->mount].host))
        return;
    s3->running[program->mount]++;
    next(program);
}
