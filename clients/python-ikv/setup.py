"""Made into a wheel by `make wheel`, which puts the program and the C library into ikvpy/lib."""

from pathlib import Path

from setuptools import setup
from setuptools.command.build_py import build_py


class BuildWithCheck(build_py):
    """Adds the file that makes Python import _arion_ikv_check at start-up."""

    def run(self) -> None:
        super().run()
        Path(self.build_lib, "arion_ikv.pth").write_text("import _arion_ikv_check\n")


setup(
    name="arion-ikv",
    version="1.4.0",
    description="IKV's Python API backed by Arion tables, with reads served from a local copy",
    long_description=open("README.md", encoding="utf-8").read(),
    long_description_content_type="text/markdown",
    license_files=["LICENSE", "THIRD-PARTY-NOTICES.txt"],
    packages=["ikvpy"],
    py_modules=["_arion_ikv_check"],
    cmdclass={"build_py": BuildWithCheck},
    package_data={"ikvpy": ["lib/*"]},
    python_requires=">=3.8",
    zip_safe=False,
)
