package client

import "github.com/arionkv/arion/internal/toolapi"

// These types implement and are documented by the interfaces of package toolapi. Their methods would otherwise be part
// of the public API.
type (
	toolClient  struct{ *Client }
	toolTable   struct{ *Table }
	toolOrdered struct{ *Ordered }
	toolScanner struct{ *Scanner }
)

func (toolClient) Wrap(c *Client) toolapi.Client                   { return toolClient{c} }
func (toolTable) Wrap(t *Table) toolapi.TableWithQuery[QueryPage]  { return toolTable{t} }
func (toolOrdered) Wrap(o *Ordered) toolapi.Ordered[OrderedRecord] { return toolOrdered{o} }
func (toolScanner) Wrap(s *Scanner) toolapi.Scanner[*Scanner, Row] { return toolScanner{s} }

// Each handle embeds its extension, so that toolapi.Of accepts it. The aliases keep the embedded fields unexported.
type (
	clientExtension  = toolapi.Extension[*Client, toolapi.Client, toolClient]
	tableExtension   = toolapi.Extension[*Table, toolapi.TableWithQuery[QueryPage], toolTable]
	orderedExtension = toolapi.Extension[*Ordered, toolapi.Ordered[OrderedRecord], toolOrdered]
	scannerExtension = toolapi.Extension[*Scanner, toolapi.Scanner[*Scanner, Row], toolScanner]
)

// The linter does not see that toolapi.Of uses the embedded fields, and would report all the calls as unused.
func _(c *Client, t *Table, o *Ordered, s *Scanner) []any {
	return []any{c.clientExtension, t.tableExtension, o.orderedExtension, s.scannerExtension}
}
