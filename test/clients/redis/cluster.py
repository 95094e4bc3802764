"""How the tests reach the cluster that test/clients/run.sh has started."""

import os
from urllib.parse import quote


def url(db: int) -> str:
    """Return the URL of a database, with TLS and a password."""
    env = os.environ
    authority = quote(f"{env['CLUSTER_DIR']}/certs/clients/root/ca.crt")
    return f"rediss://{env['REDIS_USER']}:{env['REDIS_PASSWORD']}@127.0.0.1:{env['REDIS_PORT']}/{db}?ssl_ca_certs={authority}"
