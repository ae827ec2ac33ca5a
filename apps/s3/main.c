/* dfs-s3: the S3 gateway. */
#include "apps/common/os/file.h"
#include "apps/common/os/output.h"
#include "apps/common/os/program.h"
#include "apps/options/options.h"
#include "apps/s3/config.h"
#include "apps/s3/gateway.h"
#include "core/base/mem.h"
#include "core/conf/words.h"

#include <commit.h>
#include <stdio.h>

enum option {
    OPTION_CONFIG,
    OPTION_CHECK,
    OPTION_LOG_FORMAT,
    OPTION_LOG_LEVEL,
    OPTION_HELP_CONFIG,
    OPTION_HELP,
    OPTION_VERSION,
    OPTION_COUNT
};

static const struct dfs_option option_list[] = {
    [OPTION_CONFIG] = {"config", 'c', "FILE", "configuration file (JSON); required"},
    [OPTION_CHECK] = {"check-config", 0, NULL, "check the configuration, the profile and the certificate, then exit"},
    [OPTION_LOG_FORMAT] = {"log-format", 0, "text|json", "log format (overrides the configuration file)"},
    [OPTION_LOG_LEVEL] = {"log-level", 0, "LEVEL", "error, warning, info or debug (overrides the configuration file)"},
    [OPTION_HELP_CONFIG] = {"help-config", 0, NULL, "describe all configuration keys"},
    [OPTION_HELP] = {"help", 'h', NULL, "show this help"},
    [OPTION_VERSION] = {"version", 0, NULL, "show the version"},
};

static void help(void)
{
    (void)printf("usage: " GATEWAY_PROGRAM " [--config] FILE [OPTION...]\n"
                 "The S3 gateway serves directories as buckets, and their files as objects.\n\n");
    dfs_options_help(option_list, OPTION_COUNT);
    (void)printf("\nSIGTERM lets requests finish for up to %d s. SIGHUP reloads the certificate and the log level.\n",
                 GATEWAY_DRAIN_S);
}

/* These return -1 to continue, otherwise the exit code. */

static int take_word(enum option option, const char *value, const char *words, int *ret_word)
{
    *ret_word = dfs_words_find(words, value);
    if (*ret_word >= 0)
        return -1;
    (void)fprintf(stderr, GATEWAY_PROGRAM ": --%s: invalid value \"%s\": expected %s\n", option_list[option].name,
                  dfs_quote_text(value).text, dfs_words_listed(words).text);
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

static int take_option(struct gateway_options *gateway, enum option option, const char *value)
{
    switch (option) {
    case OPTION_CONFIG:
        gateway->config_file = value;
        break;
    case OPTION_CHECK:
        gateway->only_checks = true;
        break;
    case OPTION_LOG_FORMAT:
        return take_word(option, value, DFS_LOG_FORMATS, &gateway->log_format);
    case OPTION_LOG_LEVEL:
        return take_word(option, value, DFS_LOG_LEVELS, &gateway->log_level);
    case OPTION_HELP_CONFIG:
        gateway_config_help();
        return 0;
    case OPTION_HELP:
        help();
        return 0;
    case OPTION_VERSION:
        (void)printf(GATEWAY_PROGRAM " %s\n", gateway->version);
        return 0;
    case OPTION_COUNT:
        break;
    }
    return -1;
}

static int take_options(struct gateway_options *gateway, int argc, char **argv)
{
    struct dfs_options options = {.program = GATEWAY_PROGRAM, .list = option_list, .count = OPTION_COUNT};
    int used = 0;
    int at;

    while ((at = dfs_options_next(&options, argc, argv)) >= 0) {
        const int rc = take_option(gateway, (enum option)at, options.value);

        if (rc >= 0)
            return rc;
    }
    if (at == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    if (gateway->config_file == NULL && options.arguments_count > 0)
        gateway->config_file = options.arguments[used++];
    if (options.arguments_count > used)
        (void)fprintf(stderr, GATEWAY_PROGRAM ": unexpected argument \"%s\"; see --help\n",
                      dfs_quote_text(options.arguments[used]).text);
    else if (gateway->config_file == NULL)
        (void)fprintf(stderr, GATEWAY_PROGRAM ": missing option --config FILE; --help-config describes its keys\n");
    else
        return -1;
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

int main(int argc, char **argv)
{
    struct gateway_options options = {.version = DFS_VERSION DFS_COMMIT, .log_level = -1, .log_format = -1};

    dfs_output_begin();
    dfs_program_hide_memory();
    int rc = take_options(&options, argc, argv);

    if (rc < 0) {
        char *file = dfs_path_beside("", options.config_file);

        options.config_file = file;
        rc = gateway_run(&options);
        dfs_free(file);
    }
    return dfs_output_end(GATEWAY_PROGRAM, rc);
}
