package cells

import (
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/bench/host"
	"sigrun/bench/rig"
)

var recordCells = []Cell{
	recordCell("strings", Times(0.37), Times(0.3), asStrings,
		"growth of anonymous resident memory per package that apt knows, as JSON, with value-compression yes"),
	recordCell("hashes", Times(0.33), Times(0.25), asHashes, "the same with a hash for each record"),
	recordCell("short-hashes", Times(0.65), Times(0.45), asShortHashes, "with hashes of seven short fields"),
	recordCell("queue", Times(0.35), Times(0.25), asQueue, "with all records as JSON in one list"),
	recordCell("lists", Times(0.38), Times(0.25), asListsOfTen, "in lists of ten"),
	recordCell("stream", Times(0.35), Times(0.25), asStream, "in one stream"),
	recordCell("one-hash", NoLimit, Times(0.4), asOneHash, "in one hash"),
}

func recordCell(name string, bar, goal Limit, f form, about string) Cell {
	return Cell{"records-" + name, "records", "B/record", low, bar, goal, rig.OnAllCores(f.bytesPerRecord), about}
}

const (
	fewestPackages = 10_000 // without its lists, apt knows only the packages that are installed
	recordSamples  = 40     // of the memory, one each second
	readBackEvery  = 97     // records

	compressionOn = "value-compression yes"
)

// record is the fields of a package in their order.
type record struct{ names, values []string }

// parseRecords reads paragraphs of "Name: value" lines. Of a value that has several lines it keeps the first.
func parseRecords(text string) (records []record) {
	for paragraph := range strings.SplitSeq(strings.TrimSpace(text), "\n\n") {
		var rec record
		for line := range strings.SplitSeq(paragraph, "\n") {
			name, value, found := strings.Cut(line, ": ")
			if found && !strings.ContainsAny(name, " \t") {
				rec.names, rec.values = append(rec.names, name), append(rec.values, value)
			}
		}
		if rec.names != nil {
			records = append(records, rec)
		}
	}
	return records
}

// readRecords returns the records of -records or else of apt, or their first part at a -scale below 1.
// No cell keeps them for the next, because the collector's work on them would disturb the cells of latency.
func readRecords(o rig.Options) (records []record) {
	if o.Records != "" {
		records = parseRecords(string(rig.Checked(os.ReadFile(o.Records))))
	} else {
		records = parseRecords(string(rig.Checked(exec.Command(rig.NeedProgram("apt-cache"), "dumpavail").Output())))
		if len(records) < fewestPackages {
			rig.NotRun("apt knows too few packages; run `apt-get update`, or use -records")
		}
	}
	if len(records) == 0 {
		rig.NotRun(o.Records + " has no records")
	}
	return records[:min(len(records), int(o.Scaled(int64(len(records)))))]
}

// json returns rec as Python's json.dumps writes it, but for the escapes of a few rare characters.
func (rec record) json() string {
	members := make([]string, len(rec.names))
	for i, name := range rec.names {
		members[i] = strconv.QuoteToASCII(name) + ": " + strconv.QuoteToASCII(rec.values[i])
	}
	return "{" + strings.Join(members, ", ") + "}"
}

// hset returns the command that stores rec as a hash.
func (rec record) hset(key string) []string {
	command := []string{"HSET", key}
	for i, name := range rec.names {
		command = append(command, name, rec.values[i])
	}
	return command
}

// short returns seven fields of rec, cut to the length that Valkey allows in a listpack.
func (rec record) short() record {
	short := record{names: strings.Fields("Package Version Installed-Size Architecture Section Priority Size")}
	short.values = make([]string, len(short.names))
	for i, name := range short.names {
		if at := slices.Index(rec.names, name); at >= 0 {
			short.values[i] = fmt.Sprintf("%.64s", rec.values[at])
		}
	}
	return short
}

// form is a way to keep records. It returns the command that writes record number i, and one that reads it back.
type form func(i int, rec record) (write, read []string)

func asStrings(i int, rec record) (write, read []string) {
	key := fmt.Sprint("package:", i)
	return []string{"SET", key, rec.json()}, []string{"GET", key}
}

func asHashes(i int, rec record) (write, read []string) {
	key := fmt.Sprint("package:", i)
	return rec.hset(key), append([]string{"HMGET", key}, rec.names...)
}

func asShortHashes(i int, rec record) (write, read []string) { return asHashes(i, rec.short()) }

func asQueue(i int, rec record) (write, read []string) {
	return []string{"RPUSH", "queue", rec.json()}, []string{"LINDEX", "queue", fmt.Sprint(i)}
}

func asListsOfTen(i int, rec record) (write, read []string) {
	key := fmt.Sprint("chat:", i/10)
	return []string{"RPUSH", key, rec.json()}, []string{"LINDEX", key, fmt.Sprint(i % 10)}
}

func asStream(i int, rec record) (write, read []string) {
	id := fmt.Sprint(i + 1)
	return []string{"XADD", "events", id, "body", rec.json()}, []string{"XRANGE", "events", id, id}
}

func asOneHash(i int, rec record) (write, read []string) {
	field := fmt.Sprint(i)
	return []string{"HSET", "packages", field, rec.json()}, []string{"HGET", "packages", field}
}

// store writes all records.
func (f form) store(s *server, records []record) {
	sendAll(s, int64(len(records)), func(i int) []string {
		write, _ := f(i, records[i])
		return write
	})
}

// bytesPerRecord is the growth of anonymous resident memory at its least after the last write. That leaves out the
// pages of the program, which a server touches once, however many records it has.
func (f form) bytesPerRecord(r *rig.Rig) rig.Outcome {
	records := readRecords(r.Options)
	servers := [2]*server{peer: r.Start(r.Kind(peer)), ours: r.Start(r.Kind(ours), compressionOn)}
	anonymous := func(who int) float64 { return rig.Checked(host.AnonymousResident(servers[who].Process.Pid)) }
	empty := [2]float64{peer: anonymous(peer), ours: anonymous(ours)}
	rig.ForBoth(func(who int) { f.store(servers[who], records) })

	out := rig.Sample(recordSamples, func(who int) float64 {
		if who == ours {
			time.Sleep(r.Settling(time.Second))
		}
		return (anonymous(who) - empty[who]) / float64(len(records))
	}).Least()
	out.Note = fmt.Sprintf("%d records; %s", len(records), savingsNote(servers[ours]))

	var reads [][]string
	for i := 0; i < len(records); i += readBackEvery {
		_, read := f(i, records[i])
		reads = append(reads, read)
	}
	if replay(servers[peer], reads) != replay(servers[ours], reads) {
		rig.Failf("the servers hold different data")
	}
	return out
}

// savingsNote shows whether the data of s is compressed.
func savingsNote(s *server) string {
	const field = "sigrun_compression_saved_bytes"
	return fmt.Sprintf("%s %d", field, s.Info("sigrun").Int(s.T(), field))
}

// replay sends commands that must succeed in pipelines of 16, and returns a checksum of the replies.
func replay(s *server, commands [][]string) (checksum uint32) {
	for pipeline := range slices.Chunk(commands, 16) {
		for _, reply := range rig.PipelineOK(s.Client(), pipeline) {
			checksum = crc32.Update(checksum, crc32.IEEETable, reply.Raw)
		}
	}
	return checksum
}
