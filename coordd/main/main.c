/* main.c - coordd as it is shipped. */
#include "coordd/main/coordd_main.h"

#include "libcoord/system/ending.h"

int main(int argc, char **argv)
{
    const struct host_parts parts = coordd_parts();
    ending_prepare();
    return coordd_main(argc, argv, &parts);
}
