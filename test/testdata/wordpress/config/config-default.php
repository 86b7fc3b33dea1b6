<?php
define('DB_NAME', 'blog');
define('DB_USER', 'blog');
define('DB_PASSWORD', getenv('DB_PASSWORD'));
define('DB_HOST', 'blog-mysql');
define('WP_CONTENT_DIR', '/var/lib/wordpress/wp-content');

// WordPress would otherwise ask its makers' servers for updates.
define('WP_HTTP_BLOCK_EXTERNAL', true);
define('DISABLE_WP_CRON', true);
