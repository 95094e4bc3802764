// Package plan holds the schedules of backups as the catalog stores them, and the reports that meta
// servers give about backups and restores. It does no I/O and reads no clock.
//
// A Plan is a value: Begin and End return the next state, and package meta/backups commits it.
package plan

import (
	"encoding/json"
	"fmt"
	"regexp"
	"time"
)

// stampForm begins the names of backups: the time in UTC when they began.
const stampForm = "20060102-150405"

// Stamp is how a moment is named.
func Stamp(now time.Time) string { return now.UTC().Format(stampForm) }

// Began is when a backup with this name began.
func Began(id string) (time.Time, error) {
	return time.Parse(stampForm, id[:min(len(id), len(stampForm))])
}

// NameIn returns the name of the plan that has made the backup with the given id, or "" if the id has none.
func NameIn(id string) string { return id[min(len(id), len(stampForm+"-")):] }

var validName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// ValidName reports whether a plan may have the name: it is part of file names.
func ValidName(name string) bool { return validName.MatchString(name) }

// ID names a backup that begins now. Several plans may begin in the same second.
func (p Plan) ID(now time.Time) string { return Stamp(now) + "-" + p.Name }

// Plan is a backup that is to be made, once or again and again. The catalog keeps the plans,
// so that each meta server that comes to lead goes on with them.
type Plan struct {
	Name   string
	To     string   // URL of the store
	Tables []string // none = all, with users and roles
	Every  int64    // seconds from one to the next, 0 = once
	First  int64    `json:",omitempty"` // unix second from which the times of the others are counted
	Keep   int      // newest backups of the plan that stay, 0 = all
	Paused bool     `json:",omitempty"`

	Run  string `json:",omitempty"` // id of the backup under way
	Next int64  `json:",omitempty"` // unix second when the next is due, 0 = none is
	Last Result
	// Extra says that the running backup, or else the last one, is outside the schedule.
	Extra bool `json:",omitempty"`
}

// Result is how the last backup of a plan ended.
type Result struct {
	ID      string   `json:",omitempty"`
	UnixSec int64    `json:",omitempty"` // when it ended
	Bytes   int64    `json:",omitempty"`
	Sent    int64    `json:",omitempty"` // of them: the others were there already
	Error   string   `json:",omitempty"`
	Missing []string `json:",omitempty"` // tables of the plan that were gone
	Whole   int64    `json:",omitempty"` // unix second when the last one began that did not fail
	// Warning says what a backup lacks that has not failed. Only the meta leader that has made the backup knows it.
	Warning string `json:",omitempty"`
}

// Parse reads the text in the catalog.
func Parse(text string) (p Plan, err error) {
	if err := json.Unmarshal([]byte(text), &p); err != nil {
		return p, fmt.Errorf("invalid backup plan: %w", err)
	}
	return p, nil
}

// Text is the form for the catalog.
func (p Plan) Text() string {
	// Earlier releases could never change a plan with a member that they do not know.
	p.Last.Warning = ""
	b, _ := json.Marshal(p) // plain data always marshals
	return string(b)
}

// Begin returns the plan with a backup running from now, and the next one scheduled.
func (p Plan) Begin(now time.Time) Plan {
	p.Run, p.Next, p.Extra = p.ID(now), 0, false
	if p.Every > 0 {
		p.Next = p.after(now)
	}
	return p
}

// BeginExtra returns the plan with a backup running from now, which leaves the schedule as it is.
func (p Plan) BeginExtra(now time.Time) Plan {
	p.Run, p.Extra = p.ID(now), true
	return p
}

// after returns the next time of the form First + n*Every; now must not be before First. A late
// start thus does not shift the schedule, and missed backups are not made up for.
func (p Plan) after(now time.Time) int64 {
	missed := (now.Unix() - p.First) / p.Every
	return p.First + (missed+1)*p.Every
}

// End returns the plan with the result of its running backup. After a failure, a recurring plan is
// due again within retryAfter seconds.
func (p Plan) End(r Result) Plan {
	p.Run, p.Last = "", r
	if r.Error != "" && p.Every > 0 {
		p.Next = min(p.Next, r.UnixSec+retryAfter)
	}
	return p
}

// Failed reports whether the last backup did.
func (p Plan) Failed() bool { return p.Last.Error != "" }

// Overdue reports whether there is no good backup that is as new as the plan promises, with half
// an interval for making it.
func (p Plan) Overdue(now time.Time) bool {
	since := max(p.Last.Whole, p.First)
	return p.Every > 0 && !p.Paused && since > 0 && now.Unix()-since > p.Every*3/2
}

// retryAfter is how long a plan waits after a backup that failed: until the next night may be
// too long.
const retryAfter = 10 * 60
