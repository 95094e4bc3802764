"""The process `arion follow`, which keeps a copy and writes documents for this one."""

import os
import select
import shutil
import subprocess
import tempfile

# Where a wheel has the program and the C library; ARION_LIB names another place.
_LIB = os.environ.get("ARION_LIB") or os.path.join(os.path.dirname(__file__), "lib")


def library():
    """The path of the C library."""
    path = os.path.join(_LIB, "libarion_embedded.so")
    return path if os.path.exists(path) else "libarion_embedded.so"


def _program():
    path = os.path.join(_LIB, "arion")
    found = path if os.path.exists(path) else shutil.which("arion")
    if not found:
        raise RuntimeError("cannot find the arion executable: it is neither bundled for this platform nor on PATH")
    return found


def require(config, *names):
    """Raises a ValueError unless the options have all of these names."""
    for name in names:
        if not config.get(name):
            raise ValueError(f"{name.replace('_', ' ')} is missing")
    if not config.get("meta_servers"):
        raise ValueError("no cluster specified: use with_meta_servers, or set ARION_META to host:port,…")


def start(config, directory=None):
    """Starts the process and returns it once it is ready."""
    args = [_program(), "follow", "--stdin", "--meta", config["meta_servers"], "--table", config["store_name"]]
    if directory:
        args += ["--dir", directory]
    if config.get("certificate"):
        args += ["--cert", config["certificate"]]
    if config.get("log_level"):
        args += ["--log-level", config["log_level"]]
    env = dict(os.environ)
    if os.path.isfile(config.get("certificate", "")):
        args += ["--account", config["account_id"]]
        env["ARION_PASSWORD"] = config["account_passkey"]  # other users can read a command line
    with _log(config) as log:
        # A session of its own: an interrupt at the keyboard is for this process.
        process = subprocess.Popen(
            args, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, bufsize=0, env=env, start_new_session=True
        )
        process.pipe_id = _identity(process.stdout.fileno())
        first = _line(process)
        if first.startswith(b"READY"):
            return process
        process.stdin.close()
        process.wait()
        said = []
        if first.startswith(b"FAILED "):
            said = [first[len(b"FAILED ") :].decode(errors="replace").strip()]
        elif log.readable():  # the console is not, and must stay where it is
            log.seek(0)
            said = log.read().decode(errors="replace").strip().splitlines()[-1:]
        raise RuntimeError(f"cannot follow {config['store_name']}: {said[0] if said else 'see the log'}")


def _log(config):
    if config.get("log_file"):
        return open(config["log_file"], "ab+", buffering=0)
    if config.get("console"):
        return os.fdopen(os.dup(2), "wb", buffering=0)
    return tempfile.TemporaryFile(buffering=0)


def _line(process):
    line = b""
    while not line.endswith(b"\n"):
        part = process.stdout.read(65536)
        if not part:
            return line
        line += part
    return line


def ask(process, line):
    """Sends a line and returns the answer, which is empty if the process has ended."""
    try:
        data = memoryview(line)
        while data:
            data = data[process.stdin.write(data) :]
        return _line(process)
    except BrokenPipeError:
        return b""


def stop(process, timeout=5):
    """Lets the process end. It stays while children of this one use it."""
    process.stdin.close()
    process.stdout.close()
    try:
        process.wait(timeout)
    except subprocess.TimeoutExpired:
        pass


def forget(process):
    """Lets a process of the parent alone, in a child."""
    process.returncode = 0
    if _has_pipes(process):
        process.stdin.close()
        process.stdout.close()
    else:
        _stripped.append(process)


# Processes whose pipes a daemon has closed. Their numbers may be those of other files by now, which
# the garbage collector must not close.
_stripped: "list[subprocess.Popen[bytes]]" = []


def _identity(descriptor: int) -> "tuple[int, int]":
    status = os.fstat(descriptor)
    return status.st_dev, status.st_ino


def _has_pipes(process: "subprocess.Popen[bytes]") -> bool:
    try:
        return _identity(process.stdout.fileno()) == process.pipe_id
    except (OSError, ValueError):
        return False


def lost(process: "subprocess.Popen[bytes]", seconds: float) -> bool:
    """Waits for so long until a process of the parent has ended, or this one no longer keeps it from
    ending. Only the parent can wait for the process itself; a child sees its output close."""
    output = select.poll()
    try:
        output.register(process.stdout, 0)  # a closed pipe is always reported
    except ValueError:
        return True
    return not _has_pipes(process) or bool(output.poll(seconds * 1000))
