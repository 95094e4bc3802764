package events

import (
	"slices"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// maxOfNode is the maximum number of events accepted from one request.
const maxOfNode = 16

// OfNode returns a command that adds the disk events reported by the replica server at addr to the timeline,
// or nil if the timeline already contains them all.
func OfNode(s *catalog.State, addr string, reported []*arion.NodeEvent) catalog.Command {
	var news []catalog.Event
	for _, r := range reported[:min(len(reported), maxOfNode)] {
		e := catalog.Event{UnixMS: r.UnixMs, Kind: kindDisk, Warning: r.Warning, Subject: shorten(addr, maxText), Text: shorten(r.Text, maxText)}
		if !slices.Contains(s.Events(), e) {
			news = append(news, e)
		}
	}
	return standalone(news)
}

// standalone attaches events to a no-op command that every release can apply. It returns nil if there are no events.
func standalone(news []catalog.Event) catalog.Command {
	if len(news) == 0 {
		return nil
	}
	return &catalog.WithEvents{Command: &catalog.NotePositions{}, Events: news}
}
