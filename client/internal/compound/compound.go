// Package compound lets the subpackages of client define writes that consist of several requests.
package compound

import "context"

// Write is a context for client.AsyncOn that marks the function as a single write implemented by this module,
// rather than application code. The function's error is then returned unchanged, and the write runs to
// completion even if the function that issued it returns.
type Write struct{ context.Context }
