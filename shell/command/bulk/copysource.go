package bulk

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"os"
	"strings"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/warn"
)

// This file has what the commands that copy from another server share.

// keepsDeleted is the warning for copying into a non-empty table. A copy only adds and replaces records, so
// it does not propagate deletes.
var keepsDeleted = warn.TargetNotEmpty.New("the target was not empty, and keeps any records that the source has " +
	"deleted; for an exact copy, begin with an empty table")

// sourceLogin returns the user name and password for the source. The password is read from a file to keep it out of
// the shell history and the process list.
func sourceLogin(c *cli.Run) (user, password string, _ error) {
	user = c.FlagText("source_user")
	if path := c.FlagText("source_password_file"); path != "" {
		text, err := os.ReadFile(path)
		if err != nil {
			return "", "", cli.Usagef("--source_password_file: " + err.Error())
		}
		password = strings.TrimRight(strings.TrimPrefix(string(text), "\ufeff"), "\r\n")
	}
	if user != "" && password == "" {
		return "", "", cli.Usagef("--source_user needs a password in --source_password_file")
	}
	return user, password, nil
}

// sourceTLS returns the configuration that --source_ca and --source_tls_name describe.
func sourceTLS(c *cli.Run) (*tls.Config, error) {
	config := &tls.Config{ServerName: c.FlagText("source_tls_name")}
	path := c.FlagText("source_ca")
	if path == "" {
		return config, nil
	}
	pem, err := os.ReadFile(path)
	if err != nil {
		return nil, cli.Usagef("--source_ca: " + err.Error())
	}
	config.RootCAs = x509.NewCertPool()
	if !config.RootCAs.AppendCertsFromPEM(pem) {
		return nil, cli.Usagef(path + " does not contain a PEM certificate")
	}
	return config, nil
}

// readCopyCursor loads the cursor file at path, if it exists. description points to the cursor's field that identifies
// the source and target, which must be the same in the file. Otherwise the cursor of a different, finished copy would
// make the command succeed without copying anything.
func readCopyCursor(path string, cursor any, description *string) error {
	want := *description
	if err := cli.ReadCursor(path, cursor); err != nil {
		return err
	}
	if *description != want {
		return cli.Usagef(path + " is the cursor file of another copy (" + *description + "); specify a different file")
	}
	return nil
}

// unreadableSource returns the error for a source that fails before the copy starts.
func unreadableSource(ctx context.Context, c *cli.Run, what string, err error, try string) error {
	return cmp.Or[error](ctx.Err(), &cli.Refusal{
		Code: "NO_SOURCE", Exit: cli.ExitFailed,
		What: c.Verb + ": " + what, Cause: err.Error(), Try: try,
	})
}

// copyFailed returns the error for a source that fails during the copy. It does not wrap the cause, which the shell
// would report as a failure of the Arion cluster.
func copyFailed(c *cli.Run, cause string) error {
	return &cli.Refusal{
		Code: "COPY_FAILED", Exit: cli.ExitFailed, What: c.Verb + ": " + cause,
		Try: "run the command again; with --cursor_file it resumes where it stopped",
	}
}
