/* cyrus.h - how ZooKeeper uses SASL, in the terms of Cyrus SASL. */
#ifndef ZOOKEEPER_SASL_CYRUS_H
#define ZOOKEEPER_SASL_CYRUS_H

#include <sasl/sasl.h>

#define CYRUS_SERVICE     "zookeeper"
#define CYRUS_DIGEST_HOST "zk-sasl-md5" /* whatever the server's name is */
#define CYRUS_DIGEST      "DIGEST-MD5"
#define CYRUS_KERBEROS    "GSSAPI"

#define CYRUS_CALLBACK(id, function)                        \
    {                                                       \
        id, (int (*)(void))(void (*)(void))(function), NULL \
    }

/* The protocol neither signs nor encrypts its frames. */
static inline int cyrus_forbid_layers(sasl_conn_t *conn)
{
    const sasl_security_properties_t none = {.max_ssf = 0};
    return sasl_setprop(conn, SASL_SEC_PROPS, &none);
}

#endif
