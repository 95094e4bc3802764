package client

import (
	"fmt"

	"github.com/arionkv/arion/internal/toolapi"
)

// These types implement and are documented by the interfaces of package toolapi. Their methods would otherwise be part
// of the public API.
type (
	toolClient  struct{ *Client }
	toolTable   struct{ *Table }
	toolOrdered struct{ *Ordered }
	toolScanner struct{ *Scanner }
)

func init() {
	toolapi.Extend = func(handle any) any {
		switch h := handle.(type) {
		case *Client:
			return toolapi.Client(toolClient{h})
		case *Table:
			return toolapi.Table(toolTable{h})
		case *Ordered:
			return toolapi.Ordered[OrderedRecord](toolOrdered{h})
		case *Scanner:
			return toolapi.Scanner[Row](toolScanner{h})
		}
		panic(fmt.Sprintf("%T is not a handle of package client", handle))
	}
}
