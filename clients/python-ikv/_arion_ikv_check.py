"""Warns if IKV's own distribution has overwritten this one, which can happen because both install the package
ikvpy.

Python imports this module at start-up through arion_ikv.pth. Both files are outside the ikvpy package, so
they are not overwritten.
"""

import os
import sys
import warnings


def _is_overwritten() -> bool:
    try:
        with open(os.path.join(os.path.dirname(__file__), "ikvpy", "__init__.py"), "rb") as file:
            return b"arion-ikv" not in file.read()
    except OSError:  # uninstalling the other distribution removes the shared files
        return True


class _WarnOnImport:
    """An import hook that warns when ikvpy is imported, so that other programs are unaffected. It loads no
    modules.
    """

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        if name == "ikvpy":
            warnings.warn(
                "the distribution ikvpy has overwritten arion-ikv, so this program would use IKV's cloud instead of Arion: "
                "uninstall both, remove ikvpy from your requirements, and install arion-ikv again",
                RuntimeWarning,
                stacklevel=2,
            )


if _is_overwritten():
    sys.meta_path.insert(0, _WarnOnImport())
