/* expiry.c - see expiry.h. */
#include "tools/coordctl/cli/expiry.h"

#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "tools/cert/cert.h"
#include "tools/common/memory.h"
#include "tools/common/text.h"

int64_t expiry_days_left(int64_t not_after)
{
    int64_t left = not_after - time(NULL);
    return left / CERT_DAY_SECONDS - (left < 0);
}

void expiry_warn_of_own(void)
{
    const char *folder = getenv("COORD_TLS");
    if (folder == NULL || folder[0] == '\0')
        return;
    char *path = memory_join(folder, "/", "cert.pem"), why[CERT_WHY_BYTES];
    struct cert_info info;
    if (cert_read(path, NULL, &info, why) && expiry_days_left(info.not_after) < EXPIRY_WARNING_DAYS)
        text_message("warning: %s %s expires in %" PRId64 " days; renew it",
                     info.ends_with_ca ? "an intermediate CA in" : "the certificate", path,
                     expiry_days_left(info.not_after));
    free(path);
}
