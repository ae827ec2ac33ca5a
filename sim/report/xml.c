#include "sim/report/xml.h"

#include <jansson.h>
#include <string.h>

/* File names may have any bytes, but XML allows only UTF-8 without control characters and without U+FFFE and U+FFFF. */
static bool is_text(const char *text)
{
    json_t *probe = json_string(text); /* NULL: not UTF-8 */
    const bool is_utf8 = probe != NULL && strstr(text, "\xef\xbf\xbe") == NULL && strstr(text, "\xef\xbf\xbf") == NULL;

    json_decref(probe);
    return is_utf8;
}

void sim_xml_text(FILE *file, const char *text)
{
    const bool ascii_only = !is_text(text);

    for (; *text != '\0'; text++) {
        if (ascii_only && (unsigned char)*text >= 0x80) {
            (void)fputc('?', file);
            continue;
        }
        switch (*text) {
        case '&':
            (void)fputs("&amp;", file);
            break;
        case '<':
            (void)fputs("&lt;", file);
            break;
        case '>':
            (void)fputs("&gt;", file);
            break;
        case '"':
            (void)fputs("&quot;", file);
            break;
        default:
            /* XML allows no other control characters, not even as references. */
            (void)fputc((unsigned char)*text < 0x20 && *text != '\n' && *text != '\t' ? '?' : *text, file);
        }
    }
}
