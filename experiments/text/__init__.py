"""Turns decisions into English, for pages, reports, papers and the terminal."""

from typing import TYPE_CHECKING

from experiments.on_demand import exports_of

if TYPE_CHECKING:
    from actors.notation.formatting import (
        MISSING_VALUE,
        counted,
        counted_values,
        either,
        format_duration,
        format_percent,
        format_ratio,
        format_rounded,
        format_si,
        format_significant,
        format_span,
        format_three_digits,
        format_value,
        format_values,
        joined,
        listed,
        round_significant,
    )
    from experiments.text.caveats import (
        Caveat,
        footnotes,
        marked_caveats,
        queueing_caveats,
        sweep_caveats,
    )
    from experiments.text.commands import rerun_command
    from experiments.text.curve_sentences import limit_phrase
    from experiments.text.differences import pair_text
    from experiments.text.fault_descriptions import describe_faults, name_faults, only_slows
    from experiments.text.fault_names import schedule_names
    from experiments.text.headline import Headline, headline_of
    from experiments.text.map_texts import MapTexts
    from experiments.text.markup import (
        figure_text,
        latex_text,
        markdown_text,
        plain_text,
        plain_values,
        shorten,
        shorten_apart,
    )
    from experiments.text.methods.about_hosts import target_of_leader_faults
    from experiments.text.methods.about_workload import describe_read_paths, workload_name
    from experiments.text.methods.clauses import protocol_names, sentence
    from experiments.text.methods.paragraph import cited, methods_paragraph
    from experiments.text.methods.references import LATEX, MARKDOWN, PLAIN, bibtex
    from experiments.text.methods.setup import (
        BESIDE_HOST_0,
        has_clients_beside_host_0,
        hosts_of,
        where_clients_were,
    )
    from experiments.text.missing_values import missing_caveats
    from experiments.text.names import Names
    from experiments.text.numbers import (
        OVERLOADED,
        cell_text,
        ends_text,
        estimate_text,
        format_ends,
        marked_heading,
        measure_heading,
        measure_name,
        measure_text,
        measure_with_unit,
        number_text,
        ratio_with_interval,
        relative_text,
        safely_rounded,
        with_bound,
    )
    from experiments.text.phrases import kind_of_intervals
    from experiments.text.places import PLACES, Position, place_name
    from experiments.text.setting_names import (
        READS,
        load_phrase,
        setting_heading,
        setting_noun,
        setting_phrase,
        setting_phrases,
        setting_phrases_among,
        setting_title,
        sized_item,
        unit_label,
        unused_lengths,
        value_texts,
        value_texts_among,
    )
    from experiments.text.summary import save_summary, stamp_of, summarize
    from experiments.text.text_table import Column, TextTable, group_headings, text_table_of
    from experiments.text.two_limits import both_limits_phrase
else:
    __getattr__, __dir__ = exports_of(__name__)
