"""What readers and writers are told."""

import os

_LEVELS = ("error", "warn", "info", "debug", "trace")
_ONEBOX = "127.0.0.1:34601"


def _text(name, value):
    if not isinstance(value, str):
        raise TypeError(f"{name} must be a str, not {type(value).__name__}")
    if not value.strip():
        raise ValueError(f"{name} is empty")
    return value


def _level(value):
    level = _text("log level", value).lower()
    if level not in _LEVELS:
        raise ValueError(f"log level {value!r} is not one of {', '.join(_LEVELS)}")
    return level


class ClientOptions:
    """Made by a ClientOptionsBuilder."""

    def __init__(self, config):
        self._config = dict(config)

    def get_ikv_config(self):
        """The options by their names."""
        return dict(self._config)


class ClientOptionsBuilder:
    """Gathers options. The cluster is named by with_meta_servers, or by ARION_META in the
    environment, and is otherwise a onebox on this machine. A certificate is named by
    with_certificate or ARION_CERT."""

    def __init__(self):
        self._config = {"console": False, "meta_servers": os.environ.get("ARION_META", _ONEBOX)}
        if os.environ.get("ARION_CERT"):
            self._config["certificate"] = os.environ["ARION_CERT"]

    def _with(self, name, value):
        self._config[name] = _text(name.replace("_", " "), value)
        return self

    def with_store_name(self, name):
        """Names the table."""
        return self._with("store_name", name)

    def with_account_id(self, id):
        """Required. It names the user; see with_certificate."""
        return self._with("account_id", id)

    def with_account_passkey(self, passkey):
        """Required. It is the password of that user."""
        return self._with("account_passkey", passkey)

    def with_mount_directory(self, mount_directory=None, *, dir=None):
        """Names the directory in which a reader's copies are kept. IKV calls the parameter dir."""
        if mount_directory is not None and dir is not None:
            raise TypeError("mount_directory and dir are the same parameter: pass only one of them")
        return self._with("mount_directory", dir if mount_directory is None else mount_directory)

    def with_meta_servers(self, meta_servers):
        """Names the meta servers of the cluster: a list of "host:port"."""
        if isinstance(meta_servers, (list, tuple)):
            meta_servers = ",".join(_text("meta server", m) for m in meta_servers)
        return self._with("meta_servers", meta_servers)

    def with_certificate(self, directory):
        """Names a directory that `arion cert client` made, or the cluster's ca.crt, with which the
        account and passkey log in."""
        return self._with("certificate", directory)

    def with_console_logging(self, level):
        """Logs to the standard error, up to a level: error, warn, info, debug or trace."""
        self._config["log_level"] = _level(level)
        self._config["console"] = True
        return self

    def with_file_logging(self, level, filepath):
        """Appends the log to a file instead."""
        self._config["log_level"] = _level(level)
        return self._with("log_file", filepath)

    def build(self):
        """Returns the ClientOptions."""
        return ClientOptions(self._config)
