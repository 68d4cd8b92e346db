package recovery

import "fmt"

// This file has advice whose steps could lose data. It must be safe even if an operator follows it on every member.

// ExplainOtherGroup says what to do about the server at addr, which is in the group theirs instead of ours. Both sides
// show this advice, so it must not tell either to give up its data. It has no commas, because INFO would replace them.
func ExplainOtherGroup(addr, theirs, ours string) string {
	if Origin(theirs) == Origin(ours) {
		return fmt.Sprintf("The folder of %s has had other changes by sigrun quorum move or reset than this member's. "+
			"Make the same changes on every member. sigrun quorum check then shows the same group.", addr)
	}
	return fmt.Sprintf("The directory of %s belongs to another group (%.8s) than this member's (%.8s). Choose ONE "+
		"group to keep. Once that has a leader: stop each server of the other and keep its data with sigrun quorum "+
		"export. Then start it without its folder quorum.", addr, theirs, ours)
}

// AfterLossOfMajority says how to go on when most members are empty. It has no commas, because INFO would replace them.
const AfterLossOfMajority = "If most members have lost their data: run QUORUM RECOVER ACCEPT-DATA-LOSS on one that " +
	"has not. But first look for newer data: in a backup or in a folder quorum/damaged (see sigrun quorum export). " +
	"To start from such a file: stop all members and move their folders quorum out of dir. Then make it the RDB " +
	"file of the first of quorum-members."

// RescueFile is the name of the RDB file in dir to which a member without a folder saves its data.
const RescueFile = "rescued.rdb"

// Rescue is how far a member without a folder has come in saving its data.
type Rescue struct {
	Needed  bool // its data are hidden even from SAVE
	Saved   bool
	Failure error  // of the last attempt
	Offset  uint64 // up to which its data are complete
}

// The advice for a removed folder has no commas, because INFO would replace them.
const (
	folderIsRemoved = "The folder quorum of this member has been removed or replaced. Stop no member yet. "
	howToCopy       = "Run SAVE on the leader and copy the file out of dir. (Without a leader: run SAVE on all " +
		"members. Of those that answer OK take the file of the one with the highest master_repl_offset. If one " +
		"answers LOADING read its quorum_problem first.) "
	rescueIsUnderWay = "This member may have the last copy of the data. It is saving that. " +
		"Wait until this text changes."
	rescueHasFailed = "This member may have the last copy of the data. It keeps trying to save that to " +
		RescueFile + " in dir. Remove the cause of this error: %v"
	rescueIsDone = "This member has saved its data to " + RescueFile + " in dir. They are complete up to offset %d. " +
		"Copy that file unless another member has more. (Compare with the master_repl_offset of those that answer " +
		"SAVE with OK and with the quorum_problem of the others.) "
	howToRestore = "If most members have lost their folders: stop all of them and rename the remaining folders. " +
		"Then make the copy the RDB file in dir of the FIRST of quorum-members and start all. Otherwise restart " +
		"this member without a folder quorum."
)

// ExplainRemovedFolder says how to keep the data of a member whose folder is gone.
func ExplainRemovedFolder(r Rescue) string {
	switch {
	case !r.Needed:
		return folderIsRemoved + howToCopy + howToRestore
	case r.Saved:
		return folderIsRemoved + fmt.Sprintf(rescueIsDone, r.Offset) + howToRestore
	case r.Failure != nil:
		return folderIsRemoved + fmt.Sprintf(rescueHasFailed, r.Failure)
	}
	return folderIsRemoved + rescueIsUnderWay
}
