// Package messagetypes lists the types of the protocol's messages, for tests that must cover each
// of them. A test of package paxos compares the list with the table of messages.
package messagetypes

import "github.com/paxoskv/paxoskv/internal/paxos"

// All returns the zero message of each type. The golden files of the codec follow this order, so a
// new type goes at the end.
func All() []paxos.Body {
	return []paxos.Body{
		paxos.Heartbeat{}, paxos.HeartbeatReply{}, paxos.Links{},
		paxos.Prepare{}, paxos.Accept{}, paxos.Query{}, paxos.Inspect{}, paxos.Collect{}, paxos.Chosen{},
		paxos.Promise{}, paxos.Accepted{}, paxos.Nack{}, paxos.Answer{}, paxos.Inspected{},
		paxos.PermitRequest{}, paxos.PermitGrant{}, paxos.PermitDone{},
		paxos.Hello{}, paxos.ConfigPrepare{}, paxos.ConfigPromise{}, paxos.ConfigNack{},
		paxos.ConfigAccept{}, paxos.ConfigAccepted{}, paxos.ConfigChosen{}, paxos.ConfigRequest{},
		paxos.MergeRequest{}, paxos.MergeState{}, paxos.InventoryRequest{}, paxos.Inventory{},
		paxos.Progress{}, paxos.Marks{},
		paxos.Confirm{}, paxos.Confirmed{},
		paxos.Commit{},
		paxos.Waiting{}, paxos.Proceed{}, paxos.Contended{},
		paxos.Leave{}, paxos.LeaveReply{},
		paxos.PrefixRequest{}, paxos.RangeRequest{}, paxos.Range{},
		paxos.Survey{}, paxos.Surveyed{},
		paxos.Space{},
		paxos.CountRequest{}, paxos.Counted{},
		paxos.Holdings{}, paxos.SummaryRequest{}, paxos.Summary{}, paxos.DifferenceRequest{}, paxos.Difference{}, paxos.Fetch{}, paxos.Fetched{},
		paxos.ValueRequest{}, paxos.ValueReply{}, paxos.IntactRequest{}, paxos.Intact{},
		paxos.VacancyRequest{}, paxos.Dispensable{}, paxos.Forecast{},
	}
}
