package events

import (
	"slices"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// maxOfNode bounds the events that are taken from one request.
const maxOfNode = 16

// OfNode returns a command that adds to the timeline what the replica server at addr reports of its
// disks, or nil if the timeline has all of that already. The events travel with a command that changes
// nothing, and that every release can apply.
func OfNode(s *catalog.State, addr string, reported []*arion.NodeEvent) catalog.Command {
	var news []catalog.Event
	for _, r := range reported[:min(len(reported), maxOfNode)] {
		e := catalog.Event{UnixMS: r.UnixMs, Kind: kindDisk, Warning: r.Warning, Subject: shorten(addr, maxText), Text: shorten(r.Text, maxText)}
		if !slices.Contains(s.Events(), e) {
			news = append(news, e)
		}
	}
	if len(news) == 0 {
		return nil
	}
	return &catalog.WithEvents{Command: &catalog.NotePositions{}, Events: news}
}
