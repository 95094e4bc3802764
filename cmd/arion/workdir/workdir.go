// Package workdir leaves a current directory that the process may not enter, as after
// `sudo -u arion` in root's home. Import it for that effect.
//
// Dragonboat looks for files of settings in the current directory while it is initialised, and panics
// if that is not permitted. Go initialises packages in the order of their paths as soon as their
// imports are ready, so this one comes first as long as it imports only os.
package workdir

import "os"

func init() {
	if _, err := os.Stat("."); os.IsPermission(err) && os.Chdir("/") == nil {
		_, _ = os.Stderr.WriteString("warning: this user may not enter the current directory, so relative paths begin at /\n")
	}
}
