/* user_pin.c - see user_pin.h. */
#include "tools/coordctl/commands/byzantine/user_pin.h"

#include <stdlib.h>
#include <string.h>

#include "libcoord/cert/cert.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"
#include "tools/coordctl/cli/output.h"

/* The CA chooses the name, and must not get a second line or another name into the file by it. */
static bool fits_a_line(const char *name)
{
    const size_t length = strlen(name);
    char *escaped = text_escape(name, length);
    const bool is_plain = strcmp(escaped, name) == 0;
    free(escaped);
    return is_plain && length > 0 && name[0] != ' ' && name[length - 1] != ' ';
}

static bool read_user(const char *folder, struct cert_info *info, uint8_t pin[CERT_PIN_BYTES])
{
    char why[CERT_WHY_BYTES], *file = memory_join(folder, "/cert.pem", "");
    const bool is_read = cert_read(file, NULL, info, why) && cert_read_pin(folder, pin, why);
    free(file);
    if (!is_read)
        text_message("%s", why);
    else if (info->is_ca || info->member != 0)
        text_message("%s is not the folder of a user or an operator", folder);
    else if (!fits_a_line(info->name))
        text_message("the name in %s is empty, has a control character, or a space at one end",
                     folder);
    else
        return true;
    return false;
}

int user_pin_print(struct cell *cell, const struct arguments *a)
{
    struct cert_info info;
    uint8_t pin[CERT_PIN_BYTES];
    char key[2 * CERT_PIN_BYTES + 1];
    (void)cell;
    if (!read_user(a->operands[0], &info, pin))
        return EXIT_REFUSED;
    for (size_t i = 0; i < sizeof pin; i++)
        snprintf(key + 2 * i, sizeof key - 2 * i, "%02x", pin[i]);
    const char *role = info.is_operator ? "operator" : "user";
    if (a->format == OUTPUT_JSON) {
        cJSON *object = cJSON_CreateObject();
        json_add_text(object, "role", role);
        json_add_text(object, "name", info.name);
        json_add_text(object, "key", key);
        json_finish(object, false, stdout);
    } else {
        text_line("%s %s %s", role, info.name, key);
    }
    return EXIT_DONE;
}
