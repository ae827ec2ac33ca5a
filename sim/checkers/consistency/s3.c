/* The names of the S3 checkers, for the table. The judges in sim/s3 compare each response with the namespace. */
#include "sim/checkers/checkers.h"

const struct sim_checker sim_checker_s3_object = {.name = "s3_object", .state_bytes = 1};
const struct sim_checker sim_checker_s3_list = {.name = "s3_list", .state_bytes = 1};
const struct sim_checker sim_checker_s3_uploads = {.name = "s3_uploads", .state_bytes = 1};
const struct sim_checker sim_checker_s3_expiry = {.name = "s3_expiry", .state_bytes = 1};
const struct sim_checker sim_checker_s3_versions = {.name = "s3_versions", .state_bytes = 1};
