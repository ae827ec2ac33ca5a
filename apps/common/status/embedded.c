/* The files of the status page, as strings. */
#include "apps/common/status/page.h"

const char dfs_page_html[] = {
#embed "page.html" suffix(, )
    0};

const char dfs_page_css[] = {
#embed "page.css" suffix(, )
    0};

const char dfs_page_js[] = {
#embed "page.js" suffix(, )
    0};
