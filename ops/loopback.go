package ops

import (
	"fmt"
	"strings"
)

// loopbackNames reports nodes whose advertised host name resolves to a loopback address on the meta leader.
// Pegasus clients receive only that address, so they cannot reach the node from another machine.
func (d *doctor) loopbackNames() {
	for _, n := range d.now.Nodes {
		host, _, _ := strings.Cut(strings.ToLower(n.Advertised()), ":")
		local := host == "localhost" || strings.HasSuffix(host, ".localhost") // these names are meant to be local
		if n.Advertised() == n.Addr || local || !strings.HasPrefix(n.Addr, "127.") {
			continue
		}
		d.find(codeNodeLoopbackName, Warning, "node "+n.Advertised(),
			"its host name resolves to a loopback address, so Pegasus clients on other machines cannot reach it",
			fmt.Sprintf("the meta leader resolves %s to %s", n.Advertised(), n.Addr),
			fmt.Sprintf("map %s to its network address in /etc/hosts on the meta servers, or remove its entry from that file",
				host))
	}
}
