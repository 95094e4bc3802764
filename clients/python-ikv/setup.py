"""Made into a wheel by `make wheel`, which puts the program and the C library into ikvpy/lib."""

from setuptools import setup

setup(
    name="arion-ikv",
    version="1.1.0",
    description="IKV's Python API over tables of Arion, read from a copy on this machine",
    long_description=open("README.md", encoding="utf-8").read(),
    long_description_content_type="text/markdown",
    license_files=["LICENSE", "THIRD-PARTY-NOTICES.txt"],
    packages=["ikvpy"],
    package_data={"ikvpy": ["lib/*"]},
    python_requires=">=3.8",
    zip_safe=False,
)
