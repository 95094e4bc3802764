// Package rpc is framed calls: the front of a port (internal/listen) that speaks the
// Pegasus protocols, and a pool of connections for calls between servers.
//
// # Server
//
// One goroutine per connection reads frames and runs the handlers inline, so a
// handler must not wait: what takes long goes to a goroutine of its own and
// answers from there. Replies are appended to the connection's output buffer in
// whatever order they come. While the reading goroutine works through the frames
// of one read, replies only gather; it sends them when no complete frame is
// left, so a pipelined burst costs one read and one write. A reply from
// elsewhere starts a writing goroutine, which lives until the buffer is empty.
//
//	read ─► inbuf ─► frame ─► Mux ─► handler ─► Reply ─► out ─► write
//	                   │ copy            │ any goroutine   ▲
//	                   ▼                 └─────────────────┘
//	               pooled buffer, given back after the reply
//
// The first four bytes fix the form of a connection's frames for its life. A broken
// frame closes it, since there is no way to find the next one; every close is
// counted by reason.
//
// # Output
//
//	small replies ─► out ───┬─► sending ─► socket      its memory then waits as idle,
//	large replies ─► large ─┘                          and is the next out
//
// Only who has set conn.writing touches the socket, and does so without conn.mu. That is the
// reading goroutine at the end of a burst or the answerer of a large reply, each for one write
// that does not wait; what is left goes to writeLoop, the only one that may wait. Output is
// never stranded: while there is some, writing or burst is set. Every byte of it counts
// against the server's budget until the socket has taken it or the connection is closed.
//
// # Bounds
//
// Everything that grows with what peers do has a limit in options.go. Two
// answers are used. What harms only its own connection is answered by not
// reading on: too many requests in flight, too much output unread. What would
// harm others is answered with ERR_BUSY at once: the bytes of all requests and
// replies held by the process, of which each connection has a share. A
// frame too large to be trusted closes the connection, and so does a peer that does not
// read its replies or finish its request: after half a minute, and after a second while
// memory is short.
//
// # Files
//
//	options.go  limits with their reasons
//	gather.go   requests of one burst that are handled together
//	mux.go      handlers by name, with their metrics
//	server.go   the front, and the port of a meta or replica server around it
//	conn.go     a connection: protocol, frames, admission, dispatch, end
//	identity.go the cluster that a connection is bound to
//	fill.go     reading: memory and time for frames that are on their way
//	writer.go   replies: output buffer, flush, writing goroutine
//	queue.go    large replies that are made as the peer reads
//	inbuf.go    the input buffer, which grows with bytes received
//	buffer.go   pooled memory of single requests
//	request.go  what a handler sees
//	pool.go     calls to other servers, over internal/mux
//	exchange.go such calls without waiting for them
package rpc
