/* admin_cell.c - see admin_cell.h. */
#include "tests/unit/replica/admin_cell.h"

#include <CUnit/CUnit.h>
#include <stdio.h>
#include <string.h>

#include "coordd/replica/member_policy.h"
#include "tests/unit/replica/message.h"

enum { PATIENCE_MS = 4000 };

struct cell *admin_cell_new(uint32_t founders, uint32_t level)
{
    struct cell *c = cell_new();

    c->config.members_count = founders;
    c->config.level = c->config.level_oldest = level;
    for (int i = 0; i < CELL_MEMBERS; i++)
        (void)snprintf(c->config.members[i].address, REPLICA_ADDRESS_BYTES_MAX, "h%d:1", i + 1);
    for (int i = 0; i < (int)founders; i++)
        cell_start(c, i);
    CU_ASSERT_EQUAL_FATAL(cell_put_done(c, cell_leader(c), "/a", "first"), COORD__V1__STATUS__OK);
    return c;
}

uint64_t admin_send(struct cell *c, int i, Coord__V1__Admin *request)
{
    Coord__V1__ExecuteRequest m = COORD__V1__EXECUTE_REQUEST__INIT;
    Coord__V1__GetStatus status = COORD__V1__GET_STATUS__INIT;
    Coord__V1__Read read = COORD__V1__READ__INIT;
    uint64_t stream = cell_open(c, i, REPLICA_STREAM_EXECUTE);

    if (request != NULL) {
        m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_ADMIN;
        m.admin = request;
    } else {
        read.op_case = COORD__V1__READ__OP_STATUS;
        read.status = &status;
        m.request_case = COORD__V1__EXECUTE_REQUEST__REQUEST_READ;
        m.read = &read;
    }
    cell_send(c, stream, &m.base);
    return stream;
}

const Coord__V1__Answer *admin_answer(struct cell *c, uint64_t stream)
{
    static Coord__V1__Answer *answer;

    for (int t = 0; t < PATIENCE_MS && !c->streams[stream].closed; t++)
        cell_run(c, 1);
    CU_ASSERT_FATAL(c->streams[stream].closed);
    coord__v1__answer__free_unpacked(answer, NULL);
    answer = message_take(&c->streams[stream].out, &coord__v1__answer__descriptor);
    return answer;
}

const Coord__V1__Answer *admin_ask(struct cell *c, Coord__V1__Admin *request)
{
    return admin_answer(c, admin_send(c, cell_leader(c), request));
}

const Coord__V1__Answer *admin_do(struct cell *c, Coord__V1__Admin *request)
{
    const Coord__V1__Answer *answer = admin_ask(c, request);

    if (answer->status != COORD__V1__STATUS__OK)
        printf("%s: %s\n", err_name((enum err)answer->status), answer->message);
    CU_ASSERT_EQUAL_FATAL(answer->status, COORD__V1__STATUS__OK);
    return answer;
}

void admin_join(struct cell *c, uint32_t id)
{
    int i = (int)id - 1;
    struct member_record record = {0};
    ProtobufCBinaryData list = admin_do(c, JOIN(c->config.cell, id, cell_config(c, i).incarnation,
                                                c->config.members[i].address))
                                   ->joined->list;

    CU_ASSERT_FATAL(cell_decode(slice_of(list.data, list.len), &record.list));
    record.level = record.list.level;
    c->members[i].record = member_record_encode(&record);
    cell_run(c, 10); /* links come up only once here, so all must know the newcomer first */
    cell_start(c, i);
}

bool admin_voters_become(struct cell *c, const char *ids)
{
    for (int t = 0; t < PATIENCE_MS; t++) {
        const struct cell_config *list = replica_members(c->members[cell_leader(c)].replica);
        struct member_ids voters = member_ids(list, cell_mask(list, MEMBER_VOTER));

        if (strcmp(voters.text, ids) == 0 && cell_mask(list, MEMBER_LEAVING) == 0)
            return true;
        cell_run(c, 1);
    }
    return false;
}
