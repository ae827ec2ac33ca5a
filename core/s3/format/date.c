#include "core/s3/format/date.h"

#include <stdio.h>
#include <string.h>

#define DAY_S 86400u
#define EPOCH_YEAR 1970u
#define HTTP_DATE_BYTES 26 /* without the zone */

static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";
static const char weekdays[] = "ThuFriSatSunMonTueWed"; /* from 1 January 1970 on */

struct date {
    unsigned year, month, day, hour, minute, second; /* month and day count from 1 */
};

static unsigned days_of_month(unsigned year, unsigned month)
{
    static const uint8_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    const bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);

    return days[month - 1] + (month == 2 && is_leap ? 1u : 0);
}

static uint64_t days_before(unsigned year)
{
    const unsigned leap_days_before_epoch = 477;
    const unsigned last = year - 1;

    return UINT64_C(365) * (year - EPOCH_YEAR) + last / 4 - last / 100 + last / 400 - leap_days_before_epoch;
}

static struct date date_of(uint64_t time_s)
{
    uint64_t days = time_s / DAY_S;
    const unsigned rest = (unsigned)(time_s % DAY_S);
    struct date date = {EPOCH_YEAR + (unsigned)(days / 366), 1, 1, rest / 3600, rest / 60 % 60, rest % 60};

    while (days_before(date.year + 1) <= days)
        date.year++;
    for (days -= days_before(date.year); days >= days_of_month(date.year, date.month); date.month++)
        days -= days_of_month(date.year, date.month);
    date.day += (unsigned)days;
    return date;
}

void s3_date_print_http(uint64_t time_s, char ret_text[S3_DATE_BYTES])
{
    const struct date date = date_of(time_s);

    (void)snprintf(ret_text, S3_DATE_BYTES, "%.3s, %02u %.3s %04u %02u:%02u:%02u GMT",
                   weekdays + time_s / DAY_S % 7 * 3, date.day % 100, months + (size_t)(date.month - 1) * 3,
                   date.year % 10000, date.hour % 100, date.minute % 100, date.second % 100);
}

void s3_date_print_compact(uint64_t time_s, char ret_text[S3_DATE_BYTES])
{
    const struct date date = date_of(time_s);

    (void)snprintf(ret_text, S3_DATE_BYTES, "%04u%02u%02uT%02u%02u%02uZ", date.year % 10000, date.month % 100,
                   date.day % 100, date.hour % 100, date.minute % 100, date.second % 100);
}

void s3_date_print_xml(dfs_wall_ns time_ns, char ret_text[S3_DATE_BYTES])
{
    s3_date_print_until(time_ns / DFS_SECONDS, ret_text);
}

void s3_date_print_until(uint64_t time_s, char ret_text[S3_DATE_BYTES])
{
    const struct date date = date_of(time_s);

    (void)snprintf(ret_text, S3_DATE_BYTES, "%04u-%02u-%02uT%02u:%02u:%02u.000Z", date.year % 10000, date.month % 100,
                   date.day % 100, date.hour % 100, date.minute % 100, date.second % 100);
}

/* In the pattern, '9' stands for a digit and '?' for any character. The text may be longer. */
static bool matches(const char *text, const char *pattern)
{
    for (; *pattern != '\0'; pattern++, text++) {
        if (*pattern == '9' ? *text < '0' || *text > '9' : *pattern == '?' ? *text == '\0' : *text != *pattern)
            return false;
    }
    return true;
}

static unsigned number_at(const char *text, size_t digits)
{
    unsigned value = 0;

    for (size_t i = 0; i < digits; i++)
        value = value * 10 + (unsigned)(text[i] - '0');
    return value;
}

static bool read_date(const char *text, struct date *ret_date)
{
    if (matches(text, "99999999T999999Z") && text[16] == '\0') {
        *ret_date = (struct date){number_at(text, 4),     number_at(text + 4, 2),  number_at(text + 6, 2),
                                  number_at(text + 9, 2), number_at(text + 11, 2), number_at(text + 13, 2)};
        return true;
    }
    if (!matches(text, "???, 99 ??? 9999 99:99:99 "))
        return false;
    const char *zone = text + HTTP_DATE_BYTES;
    unsigned month = 1;

    while (month <= 12 && memcmp(months + (size_t)(month - 1) * 3, text + 8, 3) != 0)
        month++;
    *ret_date = (struct date){number_at(text + 12, 4), month,
                              number_at(text + 5, 2),  number_at(text + 17, 2),
                              number_at(text + 20, 2), number_at(text + 23, 2)};
    return strcmp(zone, "GMT") == 0 || strcmp(zone, "UTC") == 0 || strcmp(zone, "+0000") == 0;
}

bool s3_date_parse(const char *text, uint64_t *ret_time_s)
{
    struct date date;

    if (!read_date(text, &date) || date.month < 1 || date.month > 12 || date.day < 1 ||
        date.day > days_of_month(date.year, date.month) || date.hour > 23 || date.minute > 59 || date.second > 60)
        return false;
    *ret_time_s = 0;
    if (date.year < EPOCH_YEAR)
        return true;
    uint64_t days = days_before(date.year) + date.day - 1;

    for (unsigned month = 1; month < date.month; month++)
        days += days_of_month(date.year, month);
    *ret_time_s = days * DAY_S + (date.hour * 60 + date.minute) * 60 + date.second;
    return true;
}

bool s3_date_parse_iso(const char *text, uint64_t *ret_time_s)
{
    static const char pattern[] = "9999-99-99T99:99:99";
    char compact[S3_DATE_BYTES];

    if (!matches(text, pattern))
        return false;
    const char *zone = text + strlen(pattern);

    if (matches(zone, ".9"))
        zone += 1 + strspn(zone + 1, "0123456789");
    (void)snprintf(compact, sizeof compact, "%.4s%.2s%.5s%.2s%.2sZ", text, text + 5, text + 8, text + 14, text + 17);
    return (strcmp(zone, "Z") == 0 || strcmp(zone, "+00:00") == 0) && s3_date_parse(compact, ret_time_s);
}
