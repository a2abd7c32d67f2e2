package main

// outcomesHelp lists the exit statuses that all remote commands, rename and token share.
const outcomesHelp = `The exit status is 0 on success, or
  1  failure; the cause is printed
  2  usage error`

const (
	noQuorumHelp  = "\n  4  no quorum"
	unchangedHelp = noQuorumHelp + ": nothing was changed"
	noReplyHelp   = "\n  5  indeterminate: the node did not reply, and may still execute the command"
	fullHelp      = "\n  8  full: the cluster has no room for the write"
	damagedHelp   = "\n  9  damaged: no reachable node has an intact copy of a value; the message names the key"
	noValueHelp   = "\n  3  not found: the key has no value"
	notationHelp  = "\n  3  not found: no key has the prefix, but keys have it in another notation"
	noTieHelp     = noValueHelp + ", or no such tie" + noQuorumHelp
	changeHelp    = noValueHelp + unchangedHelp + `
  5  indeterminate: the change may have taken effect, or may still
  6  changed: the key has another rev than --rev, and its value is printed`
	commitStatusesHelp = "\n  3  not found: the key of if-rev has no value, or that of if-held has lost its holder" + unchangedHelp + `
  5  indeterminate: the transaction may have committed, or may still
  6  changed: the key of if-rev, if-absent or create has another entry` + fullHelp + damagedHelp + refusedHelp
	refusedHelp = "\n\nThe status is 1 if the key is permanent, or while the cluster has a node whose version cannot change keys."
)

// statusesHelp continues outcomesHelp for the commands that have further exit statuses. Its keys
// are the results of commandName.
var statusesHelp = map[string]string{
	"kv get": noValueHelp + noQuorumHelp + damagedHelp,
	"kv set": unchangedHelp + `
  5  indeterminate: the value may have been stored, or may still be
  6  taken: the key has a holder or a deadline; with --permanent, it has another value or is not permanent` + fullHelp + damagedHelp + refusedHelp,
	"kv delete": "\n  3  not found: KEY has no value, or keys have the prefix only in another notation" + unchangedHelp +
		"\n  5  indeterminate: the key, or some keys with the prefix, may have been erased, or may still be" + damagedHelp + refusedHelp,
	"kv commit": commitStatusesHelp,
	"kv list":   notationHelp + noQuorumHelp + damagedHelp,
	"kv watch":  notationHelp + damagedHelp,

	"get":  noValueHelp + noQuorumHelp + damagedHelp,
	"pid":  noTieHelp + damagedHelp,
	"node": noTieHelp + damagedHelp,
	"entity": "\n  3  not found: the kind is unknown, the entity is not running, or there is no host or singleton;\n     with --show, --delete, --reindex or --drop, nothing is stored" +
		noQuorumHelp + "\n  5  indeterminate: --delete, --reindex or --drop may have taken effect, or may still" + damagedHelp,
	"put": unchangedHelp + `
  5  indeterminate: the value may have been chosen, or may still be
  6  taken: the key has another value, which is printed
  7  not new: with --new, the key already had a value, which is printed` + fullHelp + damagedHelp,
	"commit": commitStatusesHelp,
	"swap":   changeHelp + fullHelp + damagedHelp + refusedHelp,
	"delete": changeHelp + damagedHelp + refusedHelp,
	"renew": "\n  3  not found: the entry was erased, or the key has another holder" + unchangedHelp +
		"\n  5  indeterminate: the deadline may have moved, or may still" + damagedHelp + refusedHelp,
	"empty":      unchangedHelp + "\n  5  indeterminate: the keys may have been erased, or may still be",
	"resize":     noQuorumHelp + "\n  5  indeterminate: the size may have changed, or may still change",
	"spawn":      noReplyHelp,
	"kill":       noReplyHelp,
	"bucket":     noReplyHelp,
	"connect":    noReplyHelp,
	"disconnect": noReplyHelp,
	"keys":       notationHelp + noQuorumHelp + damagedHelp,
	"watch":      notationHelp + damagedHelp,
	"status":     noQuorumHelp,
	"backup": noQuorumHelp + ": the backup has failed" +
		"\n  9  incomplete: the file is kept and can be restored, but may lack keys or writes; the cause is printed",
	"restore": noQuorumHelp + `: repeat the restore
  5  indeterminate: a key may have been restored; repeat the restore
  6  taken: some keys keep other or damaged values, or other ties, and are printed; or messages of entities might be
     lost or repeated
  8  full: no keys were restored, or only some; add capacity, and repeat the restore`,
	"lock": noQuorumHelp + `, with --try
  6  the key was not acquired with --try, or within --wait` + fullHelp + damagedHelp + `
  126  COMMAND cannot be executed
  127  COMMAND was not found
  128+N  signal N terminated COMMAND, or the wait for the key

After COMMAND has run, the status is that of COMMAND, or 1 if the lock was lost.`,
}
