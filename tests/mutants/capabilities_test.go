package mutants

const savedCapabilitiesFile = "internal/paxos/membership/savedcapabilities.go"

// savedCapabilities are faults in the capabilities that a node keeps across restarts.
var savedCapabilities = []fault{
	{"saved capabilities that are not loaded",
		one(savedCapabilitiesFile, "			names = c.Names\n", ""),
		seeds("downgrades"), "other capabilities after a restart"},
	{"a change of capabilities that is not saved",
		one(savedCapabilitiesFile, "changed := !p.lastCapabilities.known || !slices.Equal(p.lastCapabilities.names, names)",
			"changed := !p.lastCapabilities.known"),
		seeds("downgrades"), "capabilities that are not saved"},
	{"saved capabilities of a former member with the same name",
		one(savedCapabilitiesFile, "return !m.cfg.Has(c.Member)", "return false"),
		own("TestNewMemberInheritsNoCapabilities"), "Error Trace"},
	{"a new member with the capabilities of the last node with its name",
		one(savedCapabilitiesFile, "			p.lastCapabilities = capabilities{}\n", ""),
		own("TestNewMemberInheritsNoCapabilities"), "Error Trace"},
}
