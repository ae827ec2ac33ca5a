/*
 * page.h - the metadata server's status page, the /status.json that it displays, and /targets.
 */
#ifndef DFS_APPS_COMMON_STATUS_PAGE_H
#define DFS_APPS_COMMON_STATUS_PAGE_H

#include "apps/common/daemon/http.h"

extern const struct dfs_http_site dfs_status_site;

/* Names the file beside which the control agent leaves its findings. The name must outlive the site. */
void dfs_status_site_configure(const char *config_file);

/* The contents of the files of these names. */
extern const char dfs_page_html[];
extern const char dfs_page_css[];
extern const char dfs_page_js[];

#endif
