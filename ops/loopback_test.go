package ops

import "testing"

func TestNameThatResolvesToLoopback(t *testing.T) {
	for _, c := range []struct {
		addr, name string
		want       []string
	}{
		{"127.0.1.1:1", "db1:1", []string{"warning|node db1:1|loopback|resolves db1:1 to 127.0.1.1:1"}},
		{"127.0.0.1:1", "db1.example.com:1", []string{"warning|node db1.example.com:1"}},
		{"127.0.0.1:1", "127.0.0.1:1", nil},
		{"127.0.0.1:1", "", nil},
		{"127.0.0.1:1", "localhost:1", nil},
		{"127.0.0.1:1", "db1.localhost:1", nil},
		{"10.0.0.127:1", "db1:1", nil},
	} {
		d := &doctor{now: &Cluster{Nodes: []*Node{{Server: Server{Addr: c.addr}, Name: c.name}}}}
		d.loopbackNames()
		requireFindings(t, c.want, d.found)
	}
}
