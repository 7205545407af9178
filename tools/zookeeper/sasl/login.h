/* login.h - authenticates `import` to ZooKeeper. */
#ifndef ZOOKEEPER_SASL_LOGIN_H
#define ZOOKEEPER_SASL_LOGIN_H

#include "tools/zookeeper/source.h"

/* With o->sasl_file or o->kerberos; does nothing without either. */
bool login_run(struct source_server *s, const struct options *o);

#endif
