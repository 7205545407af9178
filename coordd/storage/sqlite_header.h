/* sqlite_header.h - the header of an SQLite file, for checks that are made before SQLite opens it.
 */
#ifndef COORD_STORAGE_SQLITE_HEADER_H
#define COORD_STORAGE_SQLITE_HEADER_H

#include <stdint.h>

enum {
    HEADER_BYTES = 100, /* the header's length; the offsets below are from SQLite's file format */
    HEADER_PAGE_SIZE = 16,
    HEADER_JOURNAL = 18, /* two bytes, for writers and for readers: 1 without a WAL, 2 with one */
    HEADER_FIXED = 20,   /* four bytes that have constant values */
    HEADER_PAGES = 28,
    HEADER_SCHEMA_FORMAT = 44,
    HEADER_ENCODING = 56,
    HEADER_VERSION = 60,
    HEADER_APPLICATION_ID = 68,
};

static inline uint32_t header_number(const uint8_t *at)
{
    return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
}

#endif
