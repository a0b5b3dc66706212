package calendar

// Merge combines an imported object with the stored one of its UID, which it may change. Single
// instances are added to the stored series. A series replaces the stored one, but for the
// instances that were changed after it; lost is how many other changed instances it drops.
func Merge(stored, imported *Calendar) (merged *Calendar, lost int) {
	master := imported.Master()
	if !master.Exists() {
		stored.addInstances(imported)
		return stored, 0
	}
	merged = imported.Clone()
	has, excluded, wasSeries := imported.Index(), master.Excluded(), stored.Master().Exists()
	for _, e := range stored.EventsFor(imported) {
		switch {
		case e.ID == "" || has[e.ID].Exists() || excluded[e.ID]:
		case master.Repeats() && (!wasSeries || e.Sequence() > master.Sequence()):
			merged.Children = append(merged.Children, e.Component)
		default:
			lost++
		}
	}
	merged.AddZonesOf(stored)
	return merged, lost
}

// addInstances puts overrides in the place of those that c has, and undoes their deletion.
func (c *Calendar) addInstances(from *Calendar) {
	master, has, excluded := c.Master(), c.Index(), map[string]bool{}
	if master.Exists() {
		excluded = master.Excluded()
	}
	revived := map[string]bool{}
	for _, e := range from.EventsFor(c) {
		if old := has[e.ID]; e.ID != "" && old.Exists() {
			*old.Component = *e.Component
		} else {
			c.Children = append(c.Children, e.Component)
		}
		if excluded[e.ID] && !e.Cancelled() {
			revived[e.ID] = true
		}
	}
	if c.AddZonesOf(from); len(revived) == 0 {
		return
	}
	start, additional := master.Start(), master.Clone()
	master.mapDates(func(t Time) Time {
		if revived[t.like(start).Key()] {
			return Time{}
		}
		return t
	})
	master.CopyFrom(additional, "RDATE")
}
