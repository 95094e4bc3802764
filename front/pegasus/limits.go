package pegasus

import "github.com/arionkv/arion/front/pegasus/reads"

// multiGetLimits returns the limits as the table of the request has raised them.
func (c *recordRequest) multiGetLimits() reads.Limits {
	l, t := c.records.limits, c.records.inventory.Replicated(c.AppID)
	if t == nil { // a former leader forwards the request
		former, _ := c.records.router.Addressed(c.Who(), c.AppID)
		t = former.Table
	}
	if t != nil {
		l = l.ForTable(&t.Settings)
	}
	return l
}
