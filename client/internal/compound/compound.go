// Package compound lets the packages beside client define writes that take several requests.
package compound

import "context"

// Write, as the context of client.AsyncOn, says that the function is one write of this module and not code of the
// application. Its error is then returned unchanged, and it completes if the function that has issued it returns.
type Write struct{ context.Context }
