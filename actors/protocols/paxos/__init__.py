"""Multi-Paxos: the rules by which the replicated log decides, unless a protocol has others."""
