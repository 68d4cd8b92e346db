package findings

// This file has the rules for a server with a tier on disk. Its memory is nearly full by design.

// hasTier reports whether the server has a disk tier with nonzero capacity.
func (f *facts) hasTier() bool { return f.info.Int("tier_capacity_bytes") > 0 }

func tierFailing(f *facts) *Finding {
	if f.info["tier_state"] != "failing" {
		return nil
	}
	return found(Critical, "The server cannot write to its tier, so it evicts keys or rejects writes at maxmemory.",
		"Check the server log. Free space on the disk of tier-dir, or repair it. The server tries again each second.")
}

func tierFull(f *facts) *Finding {
	live, capacity := f.info.Int("tier_live_bytes"), f.info.Int("tier_capacity_bytes")
	if !f.hasTier() || f.canEvict() {
		return nil
	}
	const evidence = "%s of %s is in use, and the %s policy cannot evict any key. Raise tier-max-size or delete keys."
	args := []any{size(live), size(capacity), f.info["maxmemory_policy"]}
	switch isFull := f.info["tier_state"] == "full"; {
	case isFull && f.isAtMemoryLimit():
		return found(Critical, "The tier is full, and so is memory. Writes fail.", evidence, args...)
	case isFull:
		return found(Warning, "The tier is full. Writes will fail when memory is full too.", evidence, args...)
	case live >= capacity/100*85:
		return found(Warning, "The tier is nearly full. Writes will fail at the limit.", evidence, args...)
	}
	return nil
}

func keysFillMemory(f *facts) *Finding {
	if !f.hasTier() || f.info["tier_state"] != "keys-fill-memory" {
		return nil
	}
	const text = "Memory is filled by data that cannot go to the tier"
	const evidence = "Keys, small values and other data that must stay in memory take about %s of %s. " +
		"Raise maxmemory, or delete keys under the prefixes that use the most memory."
	args := []any{size(f.info.Int("tier_fixed_memory_bytes")), size(f.info.Int("maxmemory"))}
	switch {
	case f.canEvict():
		return found(Note, text+", so the server evicts keys even if the disk has room.", evidence, args...)
	case f.isAtMemoryLimit():
		return found(Critical, text+", so writes fail.", evidence, args...)
	}
	return found(Warning, text+". Writes will fail at the limit.", evidence, args...)
}

func tierErrors(f *facts) *Finding {
	count := f.info.Int("tier_errors")
	if count == 0 {
		return nil
	}
	return found(Warning, "The tier's disk has failed reads or writes.",
		"Errors since startup or CONFIG RESETSTAT: %d. Check the disk and the server log. If a key stays unreadable, "+
			"delete it or set it again, because it makes snapshots fail.", count)
}

func tierBuffered(f *facts) *Finding {
	if f.info["tier_direct_io"] != "0" {
		return nil
	}
	return found(Note, "The tier's file system has no direct I/O, so reads take more CPU and memory.",
		"Put tier-dir on a local SSD with a file system such as ext4 or XFS.")
}
