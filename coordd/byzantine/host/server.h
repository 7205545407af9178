/* server.h - the engine of a Byzantine cell: its pure replica, with real keys. */
#ifndef COORD_BYZANTINE_SERVER_H
#define COORD_BYZANTINE_SERVER_H

#include "coordd/byzantine/host/keys.h"
#include "coordd/host/engine.h"

/* The TLS settings of a Byzantine cell, which always requires TLS, whatever its settings say. */
extern const struct tls_config byzantine_tls;

/* Refuses the settings that such a cell cannot have, and reads key.pem and members.pem. */
engine_new byzantine_server_new;

#endif
