package entitymodel

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A mutant breaks one rule.
type mutant string

const (
	noMutant mutant = ""

	recordUnchecked    mutant = "rule 1: no condition on the record"
	messageUnchecked   mutant = "rule 1: no condition on a handled message"
	receiptAfterCommit mutant = "rule 1: a receipt is created after the commit"
	postBeforeCommit   mutant = "rule 1: a message is created before the commit"
	postAfterCommit    mutant = "rule 1: a message is created after the commit"
	deleteAfterCommit  mutant = "rule 1: a handled message is deleted after the commit"
	hintBeforeCommit   mutant = "rule 1: the hint is put before the commit"

	anyRevAdopted             mutant = "rule 2: any rev is adopted"
	ownerNotCompared          mutant = "rule 2: the rev of a successor with an equal state is adopted"
	equalValueProvesCommit    mutant = "rule 2: an equal value proves a commit"
	resentWithCurrentRev      mutant = "rule 2: a commit is resent with the current rev"
	refusalOfResentIsDefinite mutant = "rule 2: the refusal of a resent commit is definite"
	refusalKeepsState         mutant = "rule 2: the state of a refused commit is kept"

	receiptNotRead           mutant = "rule 3: the receipt is not read"
	holdEndsWithHandler      mutant = "rule 3: a duplicate is admitted before the commit"
	untilIgnored             mutant = "rule 3: Until is not checked"
	untilBeforeReceipt       mutant = "rule 3: Until is checked before the receipt is read"
	deadlineWithoutMargin    mutant = "rule 3: a receipt has no margin for the clocks"
	deadlineWithoutRetention mutant = "rule 3: a receipt expires without its Retention"

	noReceiptForError          mutant = "rule 4: an error gets no receipt"
	deleteErasesReceipts       mutant = "rule 4: receipts are deleted with their entity"
	expiredMeansNotHandled     mutant = "rule 4: expired is reported as not handled"
	indeterminateForgotten     mutant = "rule 4: an error is definite after an indeterminate attempt"
	newUntilAfterIndeterminate mutant = "rule 4: Until is chosen again after an indeterminate attempt"
	givenUntilReplaced         mutant = "rule 4: a given Until is chosen again"
	refusalIsDefinite          mutant = "rule 4: a refusal is definite after an indeterminate attempt"
	oldCallerWithoutReceipt    mutant = "rule 4: an old caller gets unknown_request without a receipt"
	storedRefusalDiscarded     mutant = "rule 4: a receipt with unknown_request is discarded"

	timeIgnored             mutant = "rule 5: the time is not checked"
	afterIgnored            mutant = "rule 5: After is not checked"
	onlyPreviousCount       mutant = "rule 5: only the previous Count is a predecessor"
	canceledCountsAsHandled mutant = "rule 5: a canceled message counts as handled"
	refusedCountsAsHandled  mutant = "rule 5: a message counts as handled after a refused commit"
	refusalKeepsFollowers   mutant = "rule 5: a follower stays queued after a refused commit"

	failureConsumesMessage mutant = "rule 6: a failure consumes the message"
	failedCountsAsHandled  mutant = "rule 6: a failed message counts as handled"
	backoffWithoutRev      mutant = "rule 6: the backoff is written without a rev"

	cancelAfterCommit        mutant = "rule 7: a canceled message is deleted after the commit"
	cancelKeepsQueued        mutant = "rule 7: a canceled message stays queued"
	cancelKeepsReadInFlight  mutant = "rule 7: a message is queued that was canceled during its read"
	readIgnoresUnsavedCancel mutant = "rule 7: a message is read while its cancellation is unsaved"

	replyBeforeSave             mutant = "rule 8: a reply precedes the save"
	errorBeforeSave             mutant = "rule 8: an error precedes earlier saves"
	nestedCallBeforeSave        mutant = "rule 8: a nested call precedes earlier saves"
	undoToStoredState           mutant = "rule 8: an error reverts to the stored state"
	undoKeepsPosts              mutant = "rule 8: an error keeps the posts of its handler"
	laterHandlersSurviveRefusal mutant = "rule 8: the next group commits after a refused one"

	backupSplitsTransaction mutant = "rule 9: a backup has a part of a transaction"
	restoreOmitsReceipts    mutant = "rule 9: receipts are not restored"
	restoreIgnoresHosts     mutant = "rule 9: a restore ignores running hosts"
	restoreIgnoresRecords   mutant = "rule 9: a restore ignores changed records"
	restoreIgnoresMessages  mutant = "rule 9: a restore ignores later messages"
	restoreIgnoresReceipts  mutant = "rule 9: a restore ignores later receipts"

	confirmationSkipped   mutant = "rule 10: a reply without a save is not confirmed"
	surveyIgnoresRev      mutant = "rule 10: a survey confirms any rev"
	earlierSurveyConfirms mutant = "rule 10: a survey confirms a request that arrived after its start"
	earlierCommitConfirms mutant = "rule 10: a commit confirms a request that arrived after its start"
	readBeforeSave        mutant = "rule 10: a confirmed reply precedes the save of the state that it has seen"

	sweepSkipped     mutant = "rule 11: a start without a state leaves the timers"
	sweepUnconfirmed mutant = "rule 11: the listed timers are deleted without a confirmation"
)

var detections = []struct {
	mutant    mutant
	scenario  *scenario
	violation violation
}{
	{recordUnchecked, twoKeys, wrongState},
	{messageUnchecked, droppedMiddle, repeatedRequest},
	{receiptAfterCommit, twoKeys, repeatedRequest},
	{postBeforeCommit, transfer, messageWithoutCommit},
	{postAfterCommit, transfer, lostMessage},
	{deleteAfterCommit, transfer, endedMessagePending},
	{hintBeforeCommit, alarm, lostAlarm},

	{anyRevAdopted, alarm, repeatedRequest},
	{ownerNotCompared, twoKeys, repeatedRequest},
	{equalValueProvesCommit, once, wrongReply},
	{resentWithCurrentRev, alarm, repeatedRequest},
	{refusalOfResentIsDefinite, once, refusedCallApplied},
	{refusalKeepsState, alarm, wrongState},

	{receiptNotRead, twoKeys, repeatedRequest},
	{holdEndsWithHandler, twoKeys, repeatedRequest},
	{untilIgnored, twoKeys, repeatedRequest},
	{untilBeforeReceipt, twoKeys, repeatedRequest},
	{deadlineWithoutMargin, twoKeys, repeatedRequest},
	{deadlineWithoutRetention, onceRetained, repeatedRequest},

	{noReceiptForError, twoKeys, repeatedRequest},
	{deleteErasesReceipts, twoKeys, repeatedRequest},
	{expiredMeansNotHandled, once, refusedCallApplied},
	{indeterminateForgotten, once, refusedCallApplied},
	{newUntilAfterIndeterminate, once, repeatedRequest},
	{givenUntilReplaced, onceUntil, repeatedRequest},
	{refusalIsDefinite, deploy, refusedCallApplied},
	{oldCallerWithoutReceipt, deployWithOldCaller, refusedCallApplied},
	{storedRefusalDiscarded, deployWithOldCaller, refusedCallApplied},

	{timeIgnored, canceledMiddle, earlyTimer},
	{afterIgnored, transfer, wrongOrder},
	{onlyPreviousCount, droppedMiddle, wrongOrder},
	{canceledCountsAsHandled, canceledMiddle, wrongOrder},
	{refusedCountsAsHandled, faultySequence, wrongOrder},
	{refusalKeepsFollowers, faultySequence, wrongOrder},

	{failureConsumesMessage, transfer, lostMessage},
	{failedCountsAsHandled, faultySequence, wrongOrder},
	{backoffWithoutRev, transfer, endedMessagePending},

	{cancelAfterCommit, canceledMiddle, endedMessagePending},
	{cancelKeepsQueued, canceledMiddle, canceledTimerRuns},
	{cancelKeepsReadInFlight, canceledMiddle, canceledTimerRuns},
	{readIgnoresUnsavedCancel, canceledMiddle, canceledTimerRuns},

	{replyBeforeSave, batch, unsavedStateRevealed},
	{errorBeforeSave, batch, unsavedStateRevealed},
	{nestedCallBeforeSave, batch, unsavedStateRevealed},
	{undoToStoredState, batch, wrongState},
	{undoKeepsPosts, batch, messageWithoutCommit},
	{laterHandlersSurviveRefusal, faultySequence, wrongOrder},

	{backupSplitsTransaction, restoredChain, messageWithoutCommit},
	{restoreOmitsReceipts, restoredChain, repeatedRequest},
	{restoreIgnoresHosts, restoredChain, receiptWithoutCommit},
	{restoreIgnoresRecords, restoredChain, wrongState},
	{restoreIgnoresMessages, restoredChain, messageWithoutCommit},
	{restoreIgnoresReceipts, restoredChain, receiptWithoutCommit},

	{confirmationSkipped, twoReads, staleReply},
	{surveyIgnoresRev, twoReads, staleReply},
	{earlierSurveyConfirms, twoReads, staleReply},
	{earlierCommitConfirms, readAndSaves, staleReply},
	{readBeforeSave, readAndSaves, unsavedStateRevealed},

	{sweepSkipped, deletedTimers, voidTimerCommits},
	{sweepUnconfirmed, deletedTimers, lostMessage},
}

func TestEachMutantViolatesAnInvariant(t *testing.T) {
	for _, d := range detections {
		t.Run(string(d.mutant), func(t *testing.T) {
			require.Contains(t, scenarios, d.scenario, "the scenario must also run without a mutant")
			m := explore(d.scenario, d.mutant)
			t.Log(strings.Join(m.schedule(), "\n"))
			require.Equal(t, d.violation, m.violation)
		})
	}
}
