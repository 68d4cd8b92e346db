package cells

import "sigrun/bench/rig"

var sketchCells = []Cell{
	moduleSpeedCell("bf-add", "sketches", 0.6, 0.4, "BF.ADD to a filter of 14 MB, in pipelines of 50"),
	moduleSpeedCell("bf-exists", "sketches", 0.6, 0.4, "BF.EXISTS of a known item"),
	moduleSpeedCell("cf-add", "sketches", 0.6, 0.4, "CF.ADD to a filter of 32 MB"),
}

func fillSketches(s *server, o rig.Options) {
	s.Run("DEL new known cuckoo")
	s.Run("BF.RESERVE new 0.01 10000000")
	s.Run("BF.RESERVE known 0.01 1000000")
	s.Run("CF.RESERVE cuckoo 30000000")
	fillWith(s, "BF.ADD known item:############", o.Keys)
}
