package manifest

import "encoding/json"

// targetsFirst moves the steps that define an alias or a group before the first step that has it as
// a target. The owner and the members of a group need not exist yet, and may lead back to the group.
func targetsFirst(steps []Step) (ordered []Step) {
	defining := map[string][]int{}
	needs := make([][]string, len(steps))
	for i, s := range steps {
		var in struct {
			Name, Address string
			CatchAll      string `json:"catch_all"`
			Targets       []string
		}
		json.Unmarshal(s.Input, &in) // stepsBetween has encoded it
		needs[i] = append(in.Targets, in.CatchAll)
		switch s.Operation {
		case "alias.remove":
			defining[storedName(in.Name)] = append(defining[storedName(in.Name)], i)
		case "alias.add", "alias.set", "group.add":
			defining[storedName(in.Address)] = append(defining[storedName(in.Address)], i)
		}
	}
	placed := make([]bool, len(steps))
	var place func(i int)
	place = func(i int) {
		if placed[i] {
			return
		}
		placed[i] = true
		for _, address := range needs[i] {
			for _, definition := range defining[storedName(address)] {
				place(definition)
			}
		}
		ordered = append(ordered, steps[i])
	}
	for i := range steps {
		place(i)
	}
	return ordered
}
