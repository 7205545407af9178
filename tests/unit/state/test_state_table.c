/* test_state_table.c - the table of commands against the protocol's definition. */
#include "coordd/state/command_table.h"
#include "tests/support/runner.h"

static bool has_row(uint32_t number)
{
    switch (number) {
#define ROW(op, ...) case COORD__V1__COMMAND__OP_##op:
        COMMAND_TABLE(ROW)
#undef ROW
        return true;
    default:
        return false;
    }
}

static void test_table__every_command_of_the_protocol_has_a_row(void)
{
    const ProtobufCMessageDescriptor *d = &coord__v1__command__descriptor;

    for (unsigned i = 0; i < d->n_fields; i++)
        CU_ASSERT_EQUAL(has_row(d->fields[i].id),
                        (d->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0);
}

static void test_table__every_write_becomes_the_command_of_its_name(void)
{
    const ProtobufCMessageDescriptor *d = &coord__v1__write__descriptor;

    for (unsigned i = 0; i < d->n_fields; i++) {
        Coord__V1__Write write = COORD__V1__WRITE__INIT;
        Coord__V1__Command command = COORD__V1__COMMAND__INIT;

        if ((d->fields[i].flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0)
            continue;
        write.op_case = (Coord__V1__Write__OpCase)d->fields[i].id;
        CU_ASSERT_FATAL(command_of_write(&command, &write));
        CU_ASSERT_STRING_EQUAL(
            protobuf_c_message_descriptor_get_field(command.base.descriptor, command.op_case)->name,
            d->fields[i].name);
    }
}

int main(int argc, char **argv)
{
    static const struct test_case cases[] = {
        TEST(test_table__every_command_of_the_protocol_has_a_row),
        TEST(test_table__every_write_becomes_the_command_of_its_name),
    };
    return run_suite("state table", cases, sizeof cases / sizeof cases[0], argc, argv);
}
