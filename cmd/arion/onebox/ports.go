package onebox

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/cmd/arion/server"
)

// checkPorts tries every port before anything is started, so that the message
// names the port and the server instead of coming out of a library.
func (o *Options) checkPorts() error {
	var taken []error
	var hint error
	for _, n := range o.nodes() {
		ports := n.ports()
		if address := o.listening(n); address != n.addr {
			ports = append(ports, server.Port{Use: "rpc", Address: address})
		}
		for _, p := range ports {
			err := p.Try()
			if err != nil {
				taken = append(taken, fmt.Errorf("%s, the %s port of %s, cannot be used: %w", p.Address, p.Use, n.name, err))
			}
			if p.MayBeOutgoing(err) {
				hint = server.ErrOutgoing
			}
		}
	}
	if more := len(taken) - maxNamed; more > 0 {
		taken = append(taken[:maxNamed], fmt.Errorf("and %d more ports", more))
	}
	return errors.Join(append(taken, hint)...)
}

// maxNamed keeps the message readable when another onebox has all the ports.
const maxNamed = 3
