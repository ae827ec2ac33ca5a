/* xml.h - escapes text for XML reports. */
#ifndef DFS_SIM_REPORT_XML_H
#define DFS_SIM_REPORT_XML_H

#include <stdio.h>

/* Writes element content, or an attribute value for double quotes. Bytes that XML does not allow become '?'. */
void sim_xml_text(FILE *file, const char *text);

#endif
