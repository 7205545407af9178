/* admin_request.h - builds Admin requests. Each is valid until the end of the enclosing block. */
#ifndef COORD_TESTS_REPLICA_ADMIN_REQUEST_H
#define COORD_TESTS_REPLICA_ADMIN_REQUEST_H

#include "coord/v1/coord.pb-c.h"

#define ADMIN(OP, field, Type, type, ...)                               \
    (&(Coord__V1__Admin){                                               \
        .base = PROTOBUF_C_MESSAGE_INIT(&coord__v1__admin__descriptor), \
        .op_case = COORD__V1__ADMIN__OP_##OP,                           \
        .field = &(Coord__V1__##Type){                                  \
            .base = PROTOBUF_C_MESSAGE_INIT(&coord__v1__##type##__descriptor), __VA_ARGS__}})
#define TEXT(text)     ((char *)(uintptr_t)(text))
#define SECRET(number) ((ProtobufCBinaryData){16, (uint8_t[16]){number}})
#define NUMBERS(field, ...)             \
    .field = (uint32_t[]){__VA_ARGS__}, \
    .n_##field = sizeof((uint32_t[]){__VA_ARGS__}) / sizeof(uint32_t)
#define IDS(...) NUMBERS(ids, __VA_ARGS__)

#define ADD(number) \
    ADMIN(ADD, add, MemberAdd, member_add, .secret = SECRET(number), .zone = TEXT(""))
#define REPLACE(...) \
    ADMIN(REPLACE, replace, MemberReplace, member_replace, .zone = TEXT(""), __VA_ARGS__)
#define PROMOTE(...) ADMIN(PROMOTE, promote, MemberIds, member_ids, __VA_ARGS__)
#define DEMOTE(...)  ADMIN(DEMOTE, demote, MemberIds, member_ids, __VA_ARGS__)
#define REMOVE(...)  ADMIN(REMOVE, remove, MemberIds, member_ids, __VA_ARGS__)
#define MOVE(member, to) \
    ADMIN(MOVE, move, MemberMove, member_move, .id = (member), .address = TEXT(to))
#define CANCEL(member) ADMIN(CANCEL, cancel, MemberCancel, member_cancel, .id = (member))
#define ZONE(member, name)                                 \
    ADMIN(SET, set, MemberSet, member_set, .id = (member), \
          .new_zone_case = COORD__V1__MEMBER_SET__NEW_ZONE_ZONE, .zone = TEXT(name))
#define PRIORITY(member, value)                            \
    ADMIN(SET, set, MemberSet, member_set, .id = (member), \
          .new_priority_case = COORD__V1__MEMBER_SET__NEW_PRIORITY_PRIORITY, .priority = (value))
#define AUTO(ms) ADMIN(AUTOMATIC, automatic, MemberAuto, member_auto, .after_ms = (ms))
/* The token's secret is SECRET(member). */
#define JOIN(cell_id, member, directory, at)                                                       \
    ADMIN(JOIN, join, MemberJoin, member_join, .cell = {16, (cell_id)}, .epoch = CELL_EPOCH_FIRST, \
          .id = (member), .secret = SECRET((uint8_t)(member)), .incarnation = (directory),         \
          .address = TEXT(at), .level = LEVEL_LATEST)
#define REJOIN(number, boot, at)                                                                \
    ADMIN(REJOIN, rejoin, MemberRejoin, member_rejoin, .seat = (number), .incarnation = (boot), \
          .address = TEXT(at), .level = LEVEL_LATEST)
#define HOLD()     ADMIN(HOLD, hold, LevelHold, level_hold, )
#define RAISE(...) ADMIN(RAISE_LEVEL, raise_level, LevelRaise, level_raise, __VA_ARGS__)

#endif
