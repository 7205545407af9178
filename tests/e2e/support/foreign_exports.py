"""Exports in the formats of etcd and Consul."""

import base64
import json


def b64(data):
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


def etcd(keys, leased=(), **more):
    """etcdctl omits empty values, and "kvs" if there are no keys."""
    kvs = [{"key": b64(k), "create_revision": 2, "mod_revision": 2, "version": 1}
           | ({"value": b64(v)} if v else {}) | ({"lease": 2**62 + 1} if k in leased else {})
           for k, v in keys.items()]
    return json.dumps({"header": {"cluster_id": 2**64 - 1, "revision": 9}}
                      | ({"kvs": kvs, "count": len(kvs)} if kvs else {}) | more) + "\n"


def consul(keys, flags=0):
    return json.dumps([{"key": k, "flags": flags, "value": b64(v)} for k, v in keys.items()],
                      indent="\t") + "\n"
