package sim

import "github.com/arionkv/arion/test/memnet"

// The faults here leave connections open that deliver nothing, and tell nobody.

// mtu is what a link with a wrong MTU lets through: heartbeats and small writes.
const mtu = 1400

// silence makes one, half or all of the victims' connections deliver nothing for good.
func silence(s strike) func() error {
	for _, host := range s.hosts(s.victims) {
		open := host.Connections()
		host.Silence(map[string]int{"one": 1, "half": open / 2, "all": open}[s.detail])
	}
	return func() error { return nil }
}

// loseLarge drops the large packets that the victims send to other servers.
func loseLarge(s strike) func() error {
	return s.links(s.hosts(s.victims), s.hosts(s.present("")), false, memnet.Link{MTU: mtu})
}

// move restarts a server as a pod that keeps its DNS name and gets another IP address: its peers'
// connections lead nowhere for good, and new ones reach it.
func move(s strike) func() error {
	return s.exclusive(func(name string) {
		s.Host(name).Silence(s.Host(name).Connections())
		s.PowerOff(name)
	}, nothing)
}

// readdress restarts a replica server at another address, which its peers have to learn.
func readdress(s strike) func() error {
	return s.exclusive(func(name string) { s.PowerOff(name) }, s.Readdress)
}
