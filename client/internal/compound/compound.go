// Package compound lets the packages beside client define writes that take several requests.
package compound

import "context"

// Write is a context for client.AsyncOn. It marks the function as one write of this module, and not application
// code. Its error is then returned unchanged, and it completes if the function that has issued it returns.
type Write struct{ context.Context }
