/* The files that dfs-sim prints or copies into its reports, as strings. */
#include "sim/report/coverage_page.h"
#include "sim/report/html.h"
#include "sim/report/pcap.h"
#include "sim/report/report.h"
#include "sim/scenario/reference.h"

const char sim_dissector_lua[] = {
#embed "report/dissector.lua" suffix(, )
    0};

const char sim_page_html[] = {
#embed "report/page.html" suffix(, )
    0};

const char sim_page_css[] = {
#embed "report/page.css" suffix(, )
    0};

const char sim_page_js[] = {
#embed "report/page.js" suffix(, )
    0};

const char sim_spacetime_js[] = {
#embed "report/spacetime.js" suffix(, )
    0};

const char sim_result_schema_json[] = {
#embed "report/result.schema.json" suffix(, )
    0};

const char sim_coverage_html[] = {
#embed "report/coverage.html" suffix(, )
    0};

const char sim_state_diagram_js[] = {
#embed "report/state_diagram.js" suffix(, )
    0};

const char sim_first_json[] = {
#embed "scenario/first.json" suffix(, )
    0};
