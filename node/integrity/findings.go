package integrity

import (
	"context"
	"slices"
	"time"

	"trivet/internal/feature"
	"trivet/internal/storage/statedir"
	"trivet/node/health"
)

// settingDiffering names the setting with the nodes whose states differ, while no majority agrees on one.
const settingDiffering = "cluster.differing"

func (c *Checker) checks() []feature.Check {
	return []feature.Check{
		{Topic: health.Disk, Scope: feature.Machine, Run: c.replacedFindings},
		{Topic: health.Node, Run: c.differingFindings},
	}
}

// replacedFindings reports that this node has replaced its state, until the old files are deleted.
func (c *Checker) replacedFindings(context.Context) []health.Finding {
	incident, kept := statedir.LastIncident(string(c.Dir))
	if !kept {
		return nil
	}

	when := incident.Time.UTC().Format(time.DateTime + " MST")
	found := health.Say("state-replaced", when, incident.Cause)
	return []health.Finding{{ID: health.IDOf(found, when), Check: health.Say("state"), Status: health.Warn, Once: true,
		Found: found, Advice: health.Say("state-replaced-advice", c.Dir.Path(statedir.Damaged))}}
}

// noteDiffering records a difference that no majority resolves, or its end.
func (c *Checker) noteDiffering(ctx context.Context, compared []Comparison) error {
	var before, differing []string
	if _, agreed := majority(compared); !agreed {
		for _, other := range compared {
			if len(other.Differs) > 0 {
				differing = append(differing, other.Node)
			}
		}
		if len(differing) == 0 {
			return nil // too few have answered
		}
		differing = append(differing, c.ID())
	}

	if err := c.LoadSetting(ctx, settingDiffering, &before); err != nil || slices.Equal(before, differing) {
		return err
	}
	return c.SaveSetting(ctx, settingDiffering, differing)
}

func (c *Checker) differingFindings(ctx context.Context) []health.Finding {
	var nodes []string
	if c.Raft.Single() || c.LoadSetting(ctx, settingDiffering, &nodes) != nil || len(nodes) == 0 {
		return nil
	}
	return []health.Finding{{Check: health.Say("state"), Status: health.Fail,
		Found: health.Say("states-differ", health.Listed(nodes)), Advice: health.Say("states-differ-advice")}}
}
