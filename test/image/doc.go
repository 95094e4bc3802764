// Package image runs the container image of bin/packages, and the commands of the manual, in a real Docker engine.
// The release stage docker starts a private one with test/sandbox/run.sh. Anywhere else the tests are skipped.
package image
