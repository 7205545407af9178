/* evidence.c - the evidence command. */
#include <inttypes.h>
#include <string.h>

#include "tools/common/text.h"
#include "tools/coordctl/cli/command.h"
#include "tools/coordctl/cli/output.h"

static void print_text(const coord_evidence *e)
{
    printf("member %" PRIu32 " %s\n", e->member, e->summary);
    printf("term       %" PRIu64 "\n", e->term);
    printf("held by    %" PRIu32 " members\n", e->holders_count);
    printf("key        %s\n", e->key);
    for (size_t i = 0; i < e->statements_count; i++) {
        const coord_statement *s = &e->statements[i];
        printf("\n%-10s view %" PRIu64 ", slot %" PRIu64 ", block %s\n", s->kind, s->view, s->slot,
               s->block);
        if (s->next_view != 0)
            printf("to view    %" PRIu64 "\n", s->next_view);
        printf("signed     %s\nsignature  %s\n", s->text, s->signature);
    }
    puts(e->statements_count == 2
             ? "\nverified: both signatures are valid, and no honest member signs both statements"
             : "\nverified: the signature is valid, and three members hold a proof");
}

static void print_json(const coord_evidence *e)
{
    cJSON *object = cJSON_CreateObject();
    json_add_u64(object, "member", e->member);
    json_add_u64(object, "term", e->term);
    json_add_text(object, "summary", e->summary);
    json_add_u64(object, "holders", e->holders_count);
    json_add_text(object, "key", e->key);
    cJSON *statements = cJSON_AddArrayToObject(object, "statements");
    for (size_t i = 0; i < e->statements_count; i++) {
        const coord_statement *s = &e->statements[i];
        cJSON *entry = json_append_object(statements);
        json_add_text(entry, "kind", s->kind);
        json_add_u64(entry, "view", s->view);
        json_add_u64(entry, "slot", s->slot);
        json_add_u64(entry, "next_view", s->next_view);
        json_add_text(entry, "block", s->block);
        json_add_text(entry, "signed", s->text);
        json_add_text(entry, "signature", s->signature);
    }
    json_finish(object, false, stdout);
}

static int show_evidence(struct cell *cell, const struct arguments *a)
{
    const char *id = a->operands[0];
    coord_evidence *evidence;
    if (strlen(id) != 1 || id[0] < '1' || id[0] > '5')
        return text_fail(EXIT_USAGE, "evidence: ID: a Byzantine cell has the members 1 to 5");
    int code = cell_need_client(cell);
    if (code != EXIT_DONE)
        return code;
    coord_error error =
        coord_evidence_get(cell->client, (uint32_t)(id[0] - '0'), a->deadline_ms, &evidence);
    if (error == COORD_ERR_NO_NODE)
        return text_fail(EXIT_REFUSED, "evidence: %s", coord_error_detail());
    if (error != COORD_OK)
        return cell_refused(cell, "evidence", error);
    (a->format == OUTPUT_JSON ? print_json : print_text)(evidence);
    coord_evidence_free(evidence);
    return EXIT_DONE;
}

static const struct command rows[] = {
    {.name = "evidence",
     .summary = "check and print the proof that a member has lied",
     .details = "Only for a Byzantine cell. It checks the signatures itself, with the key that\n"
                "three members name. Key, signed bytes and signatures are printed in hexadecimal.\n"
                "Exits with 1 if there is no valid proof.\n",
     .example = "evidence 2",
     .form = {.operands = "ID", .operands_min = 1, .operands_max = 1},
     .run = show_evidence},
};

const struct topic topic_evidence = TOPIC("Cell", rows);
