"""IKV's Python API over tables of Arion: documents are written to the servers, and read
from a copy on this machine. The distribution is called arion-ikv; its README says more."""

import importlib.metadata
import warnings


def _warn_of_original():
    try:
        importlib.metadata.distribution("ikvpy")
    except importlib.metadata.PackageNotFoundError:
        return
    warnings.warn(
        "the distributions ikvpy and arion-ikv are both installed and overwrite each other's files: "
        "uninstall both, then install arion-ikv again",
        RuntimeWarning,
        stacklevel=3,
    )


_warn_of_original()
