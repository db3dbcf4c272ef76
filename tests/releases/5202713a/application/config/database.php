<?php

$sqlite = ['driver' => 'sqlite', 'database' => database_path('database.sqlite'), 'foreign_key_constraints' => true];
return ['default' => 'sqlite', 'migrations' => 'migrations', 'connections' => ['sqlite' => $sqlite]];
