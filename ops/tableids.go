package ops

import (
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

// tableIDs reports the tables whose ids are too large for some Pegasus clients. In release 1.0.0, most clusters
// that ran in a container assigned such ids from the start. Table ids only increase, so the only remedy is to
// move the records to a new cluster.
func (d *doctor) tableIDs() {
	for _, t := range d.now.Tables {
		id, limit := max(t.ID, t.RouteID), frame.MaxTableID(int32(t.Partitions))
		if id > limit && t.Model == "records" {
			d.find(codeTableIDTooLarge, Note, "table "+t.Name,
				"Pegasus's Python and Node clients cannot use it, and the Python client reports no error",
				fmt.Sprintf("its id is %d, but those clients support ids only up to %d; other clients work", id, limit),
				"backup create file:move --wait; then restore that backup on a new volume, following the steps in "+
					"docs/operating/upgrading.md#container-volumes-of-100")
		}
	}
}
