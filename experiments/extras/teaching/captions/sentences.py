"""The templates of the playground's captions, in the terms of *Paxos Made Simple* and of Raft.

The narrator picks a template from `PAXOS` or `RAFT` by its key, and `write` fills in the fields.
`GROUPS` has the templates for a play with several Raft groups. `[one|many]` picks the singular or
the plural, by the number of `{hosts}` or `{groups}`. `{view}` is a ballot or a term. `{other}`,
`{other_view}` and `{old}` are the second host, view and value in a sentence.
"""

import re
from collections.abc import Collection, Mapping
from typing import Any

from experiments.extras.teaching.message_contents import NO_OP_NAME

_SHARED = {
    # Faults
    "kill": "{hosts} [crashes|crash].",
    "kill_leader": "Host {host}, the leader, crashes.",
    "restart": "{hosts} [restarts|restart].",
    "pause": "{hosts} [is|are] paused.",
    "resume": "{hosts} [resumes|resume].",
    "partition": "{hosts} [is|are] partitioned from {others}.",
    "cut": "Host {host} is cut off from {hosts}.",
    "heal": "All links are restored.",
    "slow": "Messages from host {host} are delayed by {delay} ms.",
    "slow_link": "Messages from host {host} to host {other} are delayed by {delay} ms.",
    "forced": "Host {host} is forced to time out.",
    "disagreement": "Host {host} learns {value} in instance {instance}, but host {other} has "
    "learned {old}. The replicas disagree: safety is violated.",
    # Clients
    "clients_elsewhere": "But the clients still send to host {other}, so they get no reply until a "
    "timeout or a redirect takes them to host {host}.",
    "replies": "Clients get replies again, after an outage of {outage} ms.",
    # Protocols without a replicated log
    "fixed_leader": "Host {host} is the leader.",
    "leaderless": "No host leads.",
    "no_quorums": "Progress depends on which hosts remain, not only on how many.",
    "turns": "No host leads: the hosts own the instances in turn.",
    "skipped": "Host {host} skips its instance {instance}: there, a no-op is chosen without votes.",
    "gap": "Instance {instance} belongs to host {host}, which is {fault}. Later instances are "
    "chosen, but no host may execute them before this one.",
    "gap_closed": "Instance {instance} of host {host} is decided as {value}, so the instances "
    "behind it can be executed.",
    "own_message": "Host {host} {caption} ({kind}).",
    # At the end of a play without faults
    "sent_nothing": "No host has sent anything to another.",
    "sent_most": "Host {host} has sent {share}% of the bytes between hosts.",
    "sent_alike": "The hosts share the load: none has sent more than {share}% of the bytes.",
    # Why a leader is replaced
    "timer": "The election timer of host {host} has expired, because host {other} is silent.",
    "reported": "Host {other} has heard from no quorum for a whole timeout, and has asked to be "
    "replaced.",
    "orphaned": "Host {other} has restarted, and no longer leads.",
    "nobody_electable": "No running host reaches a quorum, so none can be elected.",
}

PAXOS = _SHARED | {
    "can_decide": "Host {host} leads with ballot {view} and reaches {votes} of {all} hosts. A "
    "quorum is {needed}, so values can be chosen.",
    "cannot_decide": "Host {host} leads with ballot {view}, but reaches only {votes} of {all} "
    "hosts, itself included. A quorum is {needed}, so no new value can be chosen.",
    "has_quorum": "Host {host} leads with ballot {view} and reaches a quorum.",
    "has_no_quorum": "Host {host} leads with ballot {view}, but reaches no quorum.",
    "no_leader": "No new value can be chosen until a quorum elects a leader in phase 1.",
    "campaign": "Host {host} starts phase 1: it sends Prepare with ballot {view}.",
    "higher": "That is higher than host {other}'s ballot {other_view}.",
    "lower": "That is lower than host {other}'s ballot {other_view}.",
    "elected": "A quorum has promised ballot {view}, so host {host} leads.",
    "unelected": "Host {host} leads with ballot {view}, without a promise from any other host.",
    "found": "A promise reports {value} in instance {instance} with ballot {other_view}. That "
    "value may be chosen, so the leader must propose it again.",
    "found_highest": "Promises report {old} with ballot {other_view} and {value} with ballot "
    "{view} in instance {instance}. The highest ballot wins: only {value} may be chosen already.",
    "found_ignored": "A promise reports {old} with the highest ballot {other_view} in instance "
    "{instance}, but the leader proposes {value}.",
    "found_nothing": "No promise reports an open value, so it is free to propose new ones.",
    "old_leader": "Host {other} still acts as the leader of ballot {other_view}.",
    "deposed": "Host {host} learns of the higher ballot {view} and steps down.",
    "stale_proposal": "{hosts} [rejects|reject] host {other}'s proposal of {value} with ballot "
    "{other_view}, because [it has|they have] promised the higher ballot {view}.",
    "stale_campaign": "{hosts} [rejects|reject] host {other}'s Prepare with ballot {other_view}, "
    "because [it has|they have] promised the higher ballot {view}.",
    "proposed": "Phase 2: host {host} proposes {value} in instance {instance} with ballot {view}.",
    "conflict": "Host {other} has proposed {old} in the same instance, with ballot {other_view}.",
    "chosen": "A quorum has accepted {value} in instance {instance} with ballot {view}, so it is "
    "chosen.",
    "unlearned": "No running host has learned that yet.",
    "learned": "Host {host} has counted the votes of a quorum, so it learns that {value} is chosen "
    "in instance {instance}.",
    "replaced": "{hosts} [replaces|replace] {old} of ballot {other_view} by {value} in instance "
    "{instance}, where it was never chosen.",
}

RAFT = _SHARED | {
    "can_decide": "Host {host} leads term {view} and reaches {votes} of {all} hosts, itself "
    "included. A majority is {needed}, so entries can be committed.",
    "cannot_decide": "Host {host} leads term {view}, but only {votes} of {all} hosts can store its "
    "entries. A majority is {needed}, so no new entry can be committed.",
    "has_quorum": "Host {host} leads term {view} and reaches a quorum.",
    "has_no_quorum": "Host {host} leads term {view}, but reaches no quorum.",
    "no_leader": "No new entry can be committed until a majority elects a leader.",
    "pre_vote": "The election timer of host {host} expires. It first asks who would vote for it in "
    "term {view} (PreVote).",
    "campaign": "Host {host} becomes a candidate in term {view}: it votes for itself and sends "
    "RequestVote.",
    "same": "Host {other} is a candidate in the same term.",
    "elected": "A majority has voted for host {host}, so it leads term {view}.",
    "unelected": "Host {host} leads term {view}, without a vote from any other host.",
    "found": "It does not know whether entry {instance} of term {other_view} is committed. It "
    "appends a no-op of its own term to commit both.",
    "found_nothing": "It begins its term with a no-op.",
    "old_leader": "Host {other} still acts as the leader of term {other_view}.",
    "deposed": "Host {host} learns of the higher term {view} and steps down.",
    "resigned": "Host {host} has heard from no majority, so it steps down (CheckQuorum).",
    "stale_proposal": "{hosts} [rejects|reject] host {other}'s AppendEntries of term {other_view}, "
    "because [it is|they are] in the higher term {view}.",
    "stale_campaign": "{hosts} [rejects|reject] host {other}'s RequestVote of term {other_view}, "
    "because [it is|they are] in the higher term {view}.",
    "voted": "{hosts} [refuses|refuse] host {other}, because [it has|they have] already voted for "
    "host {host} in term {view}.",
    "voted_itself": "Host {host} refuses host {other}, because it has already voted for itself in "
    "term {view}.",
    "older_term": "{hosts} [refuses|refuse] host {other}, whose log is less up to date: its last "
    "entry is of term {other_view}, but [the voter's last entry is|theirs are] of term {view}.",
    "shorter_log": "{hosts} [refuses|refuse] host {other}, whose log is less up to date: both end "
    "in term {view}, but its log at index {other_instance} and [the voter's|theirs] at index "
    "{instance}.",
    "lost": "So host {host} gets no majority in term {view}.",
    "split": "The vote is split: term {view} has no leader. The timeouts are random, so one host "
    "will probably be first in the next term.",
    "proposed": "Host {host} appends {value} as entry {instance} of term {view}.",
    "chosen": "A majority stores entry {instance} of the leader's own term {view}, so it is "
    "committed.",
    "unlearned": "No running host knows that yet.",
    "learned": "Host {host} has counted a majority for an entry of its own term, so it knows that "
    "all entries up to {instance} are committed.",
    "uncommitted": "A majority stores entry {instance} of term {other_view}, yet it is not "
    "committed: the leader of term {view} may count replicas only for entries of its own term.",
    "mismatch": "{hosts} [rejects|reject] host {other}'s AppendEntries: [it lacks|they lack] the "
    "previous entry, index {instance} of term {other_view}.",
    "backs_up": "Host {host} lowers nextIndex for {hosts}, and retries from index {instance}.",
    "repeated": "Entry {instance} repeats {value} of entry {other_instance}: its client has resent "
    "it. It is executed only once.",
    "replaced": "{hosts} [overwrites|overwrite] {old}, entry {instance} of term {other_view}, with "
    "the entry of term {view}. It was never committed.",
}

GROUPS = {
    "layout": "There are {all} groups, each with its own log and its share of the keys. Every host "
    "leads one group, and is a follower in all others.",
    "layout_of_small": "There are {all} groups, each with its own log and its share of the keys. "
    "A group is on only {size} hosts, and every host leads one.",
    "routed": "Each request goes to the leader of its key's group. The first requests belong to "
    "{groups}, so the clients have sent them to {others}.",
    "reordered": "Host {host} has applied entry {instance} of group {group} before entry "
    "{other_instance} of group {other_group}, but host {other} has applied them in the opposite "
    "order. That is safe, because groups share no keys.",
    "elected": "Host {host} is elected in group {group}, and leads its term {view}.",
    "all_commit": "Every group has a leader that reaches a majority of the group.",
    "commits": "{groups} can commit.",
    "no_leader": "{groups} must elect a leader.",
    "no_majority": "{groups} cannot commit: that takes {needed} of [its|their] {size} hosts.",
    "clients_wait": "A client that waits for one group sends nothing to the others.",
    "shared_load": "The uplinks share the load: each host has sent between {least}% and {most}% of "
    "the bytes between hosts.",
    "uneven_load": "The load is uneven: each host has sent between {least}% and {most}% of the "
    "bytes between hosts.",
    "cost": "The cost is that requests of different groups have no common order.",
    "cost_of_small": "The cost: groups have no common order, and a group of {size} tolerates only "
    "{crashes}.",
}


def write(template: str, fields: Mapping[str, Any]) -> str:
    """Return a sentence. The fields `hosts` and `others` are collections of hosts.

    The field `groups` is a collection of group numbers.
    """
    texts = {name: "a no-op" if field == NO_OP_NAME else field for name, field in fields.items()}
    texts |= {name: named(fields[name]) for name in fields.keys() & {"hosts", "others"}}
    if "groups" in fields:
        texts["groups"] = named(fields["groups"], "group")
    is_plural = len(fields.get("hosts", fields.get("groups", ()))) > 1
    form = r"\g<many>" if is_plural else r"\g<one>"
    text = re.sub(r"\[(?P<one>.*?)\|(?P<many>.*?)\]", form, template).format(**texts)
    return text[0].upper() + text[1:]


def named(hosts: Collection[int], noun: str = "host") -> str:
    """Format hosts, such as "hosts 1, 2 and 4"."""
    *all_but_last, last = map(str, sorted(hosts))
    if not all_but_last:
        return f"{noun} {last}"
    return f"{noun}s {', '.join(all_but_last)} and {last}"
